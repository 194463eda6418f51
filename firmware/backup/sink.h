#pragma once
// Where the bytes of a backup go while it is made.

#include "firmware/admin/context.h"

namespace tripod::operations {

class Sink {
 public:
  virtual ~Sink() = default;
  virtual Task<Result<>> write(Bytes bytes) = 0;
};

class MemorySink final : public Sink {
 public:
  Task<Result<>> write(Bytes bytes) override {
    content += bytes;
    co_return Result<>{};
  }
  Bytes content;
};

class FunctionSink final : public Sink {
 public:
  explicit FunctionSink(std::function<Result<>(BytesView)> take) : take_(std::move(take)) {}
  Task<Result<>> write(Bytes bytes) override { co_return take_(bytes); }

 private:
  std::function<Result<>(BytesView)> take_;
};

/// Writes under a temporary name, and removes that file unless it is committed. Blocks the loop
/// thread, because only that thread sees a private NFS mount.
class FileSink final : public Sink {
 public:
  FileSink(os::Storage& storage, std::string temporary)
      : storage_(storage), temporary_(std::move(temporary)) {}
  ~FileSink() override;

  Result<> append(BytesView bytes);
  Task<Result<>> write(Bytes bytes) override { co_return append(bytes); }
  /// After it, temporary() has all that was written.
  Result<> sync() { return file_ ? file_->sync() : Result<>{}; }
  const std::string& temporary() const { return temporary_; }
  Result<> commit(const std::string& path);

 private:
  os::Storage& storage_;
  std::string temporary_;
  std::unique_ptr<os::FileWriter> file_;
  std::size_t unsynced_bytes_ = 0;
};

struct NewBackup {
  std::string prefix;  // of the names of all backups of this cluster
  std::string name;
  std::string board;            // which makes it
  std::int64_t size_bytes = 0;  // if nothing could be compressed
};

struct StoredFile {
  std::string name;
  std::int64_t size_bytes = 0;
};

/// The files in a folder or on a server.
class FileStore {
 public:
  virtual ~FileStore() = default;
  virtual Task<Result<>> put(std::string name, Bytes content) = 0;
  virtual Task<Result<std::vector<StoredFile>>> list(std::string prefix) = 0;
  /// Fails with `denied` or `not_found` if the store does not give the file out.
  virtual Task<Result<>> read(std::string name, Sink* sink) = 0;
  virtual Task<Result<>> remove(std::string name) = 0;
  /// To be awaited before it dies.
  virtual Task<void> close() = 0;
};

/// The folder or bucket of scheduled backups. After begin(), write() adds to the new backup.
class BackupStore : public FileStore, public Sink {
 public:
  virtual Task<Result<>> begin(NewBackup backup) = 0;
  /// Makes the new backup visible, and removes what interrupted ones have left. Without this call,
  /// the backup is discarded.
  virtual Task<Result<>> commit() = 0;
};

}  // namespace tripod::operations
