#pragma once
// SQLite's checkpoint makes one read and one write for each page. These buffers of a VFS join the
// calls for adjacent pages. Functions return SQLite's result codes.

#include <sqlite3.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <span>

#include "platform/base/bytes.h"
#include "platform/sqlite/mutex.h"

namespace tripod::sqlite {

/// Reads ahead once reads are sequential. Until clear(), the bytes that are asked for must not
/// change. Not thread-safe.
class ReadBuffer {
 public:
  int read(sqlite3_file& file, std::span<char> out, std::int64_t offset);
  /// Frees its memory, too.
  void clear();

 private:
  Bytes bytes_;
  std::int64_t offset_ = 0;
  std::optional<std::int64_t> last_read_end_;
};

/// A write-back cache for one run of adjacent pages, shared by all connections to a file.
///
/// A checkpoint may count pages as moved without another call that could fail. So a page stays
/// here, and readers see it, until it is written or truncated. An empty buffer holds no memory.
///
/// One thread at a time calls write(), flush() and truncate(). Any thread may call the others,
/// which do not wait for a write.
class WriteBuffer {
 public:
  /// Writes one or more whole pages to the file.
  using Sink = std::function<int(BytesView pages, std::size_t page_bytes, std::int64_t offset)>;

  explicit WriteBuffer(Sink sink) : sink_(std::move(sink)) {}

  int write(BytesView page, std::int64_t offset);
  int flush();
  /// Drops the pages from `size` on.
  void truncate(std::int64_t size);

  /// Returns nothing if none of the bytes are buffered. Otherwise `file` supplies the rest.
  std::optional<int> read(sqlite3_file& file, std::span<char> out, std::int64_t offset) const;
  /// The size that `file` will have after a flush.
  int size(sqlite3_file& file, sqlite3_int64& out) const;

 private:
  std::int64_t end() const { return offset_ + std::ssize(pages_); }

  Sink sink_;
  Mutex mutex_;  // the writing thread takes it only to change the members below
  Bytes pages_;
  std::int64_t offset_ = 0;  // 0 while pages_ is empty
  std::size_t page_bytes_ = 0;
};

}  // namespace tripod::sqlite
