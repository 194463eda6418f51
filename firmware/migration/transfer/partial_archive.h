#pragma once
// The file of one attempt to download an archive. The storage lane inspects and writes its bytes
// while the loop receives the next ones. Loop thread only.

#include "firmware/migration/transfer/archive_inspector.h"
#include "platform/async/outbox.h"
#include "platform/os/board.h"

namespace tripod::operations {

/// After open() has succeeded, close() must be awaited.
class PartialArchive {
 public:
  PartialArchive(os::World world, std::string path);

  /// Describes the bytes that it keeps of an earlier attempt.
  Task<Result<ArchiveSummary>> open();
  /// Waits while much is unwritten. Fails if earlier bytes were refused or could not be written.
  Task<Result<>> append(Bytes piece);
  /// Returns when the archive's end has come, or as append() fails. It is awaited at most once.
  Task<Result<>> wait_for_end();
  /// Writes the rest.
  Task<Result<>> close();

  // These follow close().
  Result<ArchiveSummary> summary() const { return inspector_->finish(); }
  /// Syncs the file, reads it back from the disk, and renames it.
  Task<Result<>> commit(std::string path);
  Result<> discard() { return world_.storage.remove_file(path_); }

 private:
  Task<Result<>> inspect_existing();
  Task<Result<>> read_back();
  Task<void> write_queued();

  os::World world_;
  std::string path_;
  std::unique_ptr<ArchiveInspector> inspector_ = std::make_unique<ArchiveInspector>();
  std::unique_ptr<os::FileWriter> file_;
  async::Outbox queued_;
  Result<> written_;
  async::Oneshot<void> ended_;
  Scope writer_;
};

}  // namespace tripod::operations
