#include "platform/sqlite/page_buffers.h"

#include <algorithm>
#include <utility>

#include "platform/base/check.h"

namespace tripod::sqlite {
namespace {

constexpr int buffer_bytes = 64 * 1024;  // SQLite's largest page, so every VFS takes that much
constexpr int read_gap_bytes_max = 64;   // between sequential reads: a frame's header is skipped

int read_from(sqlite3_file& file, std::span<char> out, std::int64_t offset) {
  return file.pMethods->xRead(&file, out.data(), static_cast<int>(out.size()), offset);
}

}  // namespace

int ReadBuffer::read(sqlite3_file& file, std::span<char> out, std::int64_t offset) {
  CHECK(std::ssize(out) <= buffer_bytes);
  const std::int64_t end = offset + std::ssize(out);
  const std::optional<std::int64_t> last = std::exchange(last_read_end_, end);
  if (offset < offset_ || end > offset_ + std::ssize(bytes_)) {
    if (!last || offset < *last || offset > *last + read_gap_bytes_max)
      return read_from(file, out, offset);
    bytes_.resize(buffer_bytes);
    offset_ = offset;
    if (read_from(file, bytes_, offset) != SQLITE_OK) {
      bytes_.clear();  // the file's end, or a bad sector, may lie behind what was asked for
      return read_from(file, out, offset);
    }
  }
  bytes_.copy(out.data(), out.size(), static_cast<std::size_t>(offset - offset_));
  return SQLITE_OK;
}

void ReadBuffer::clear() {
  Bytes().swap(bytes_);
  last_read_end_.reset();
}

int WriteBuffer::write(BytesView page, std::int64_t offset) {
  CHECK(!page.empty() && offset % std::ssize(page) == 0 && buffer_bytes % std::ssize(page) == 0);
  CHECK(pages_.empty() || page.size() == page_bytes_);
  // A run lies within one aligned block, which the kernel can then cache as one folio.
  const bool joins =
      offset >= offset_ && offset <= end() && offset / buffer_bytes == offset_ / buffer_bytes;
  if (const int result = joins ? SQLITE_OK : flush()) {
    // Pages without room must not hold up a checkpoint that will truncate them away.
    return result == SQLITE_FULL ? sink_(page, page.size(), offset) : result;
  }
  const Lock lock(mutex_);
  if (pages_.empty()) {
    pages_.reserve(buffer_bytes);
    offset_ = offset;
    page_bytes_ = page.size();
  }
  pages_.replace(static_cast<std::size_t>(offset - offset_), page.size(), page);
  return SQLITE_OK;
}

int WriteBuffer::flush() {
  if (pages_.empty()) return SQLITE_OK;
  if (const int result = sink_(pages_, page_bytes_, offset_)) return result;
  truncate(0);
  return SQLITE_OK;
}

void WriteBuffer::truncate(std::int64_t size) {
  const Lock lock(mutex_);
  if (size <= offset_) {
    Bytes().swap(pages_);
    offset_ = 0;
  } else if (size < end()) {
    pages_.resize(static_cast<std::size_t>(size - offset_));
    CHECK(pages_.size() % page_bytes_ == 0);
  }
}

std::optional<int> WriteBuffer::read(sqlite3_file& file, std::span<char> out,
                                     std::int64_t offset) const {
  const Lock lock(mutex_);
  const std::int64_t out_end = offset + std::ssize(out);
  const std::int64_t from = std::max(offset, offset_);
  const std::int64_t to = std::min(out_end, end());
  if (from >= to) return std::nullopt;
  const int result = from == offset && to == out_end ? SQLITE_OK : read_from(file, out, offset);
  pages_.copy(out.data() + (from - offset), static_cast<std::size_t>(to - from),
              static_cast<std::size_t>(from - offset_));
  return result == SQLITE_IOERR_SHORT_READ && to == out_end ? SQLITE_OK : result;
}

int WriteBuffer::size(sqlite3_file& file, sqlite3_int64& out) const {
  const Lock lock(mutex_);
  if (const int result = file.pMethods->xFileSize(&file, &out)) return result;
  out = std::max<sqlite3_int64>(out, end());
  return SQLITE_OK;
}

}  // namespace tripod::sqlite
