#include "platform/boards/backup/sparse_writer.h"

#include <fcntl.h>
#include <fts.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <array>
#include <map>
#include <memory>

namespace tripod::boards {
namespace {

constexpr off_t dug_file_bytes_min = 64 << 10;
constexpr off_t dug_piece_bytes = 1 << 20;

Result<std::multimap<blkcnt_t, std::string, std::greater<>>> large_files_below(std::string folder) {
  char* const roots[] = {folder.data(), nullptr};
  const std::unique_ptr<FTS, int (*)(FTS*)> walk(
      ::fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR, nullptr),
      [](FTS* each) { return ::fts_close(each); });
  if (!walk) return os_failure("listing " + folder);
  std::multimap<blkcnt_t, std::string, std::greater<>> files;
  while (const FTSENT* entry = ::fts_read(walk.get())) {
    if (entry->fts_info == FTS_F && entry->fts_statp->st_blocks * 512 >= dug_file_bytes_min)
      files.emplace(entry->fts_statp->st_blocks, entry->fts_path);
  }
  return files;
}

bool is_zero_block(BytesView block) {
  static constexpr std::array<char, SparseWriter::block_bytes> zeros{};
  return block == BytesView(zeros.data(), block.size());
}

/// Returns the bytes that it has freed. A file system without holes frees none.
Result<std::int64_t> dig_file(const std::string& path, const std::function<void()>& on_progress) {
  constexpr std::size_t block = SparseWriter::block_bytes;
  const Result<Descriptor> file = open_file(path, O_RDWR | O_NOFOLLOW);
  struct stat before{};
  // A change of its content would take a file's capabilities away.
  if (!file || ::fstat(file->get(), &before) != 0 ||
      ::fgetxattr(file->get(), "security.capability", nullptr, 0) >= 0)
    return 0;
  // Reading ahead would fill the page cache with the zeros of the holes that are there.
  ::posix_fadvise(file->get(), 0, 0, POSIX_FADV_RANDOM);
  for (off_t at = 0; (at = ::lseek(file->get(), at, SEEK_DATA)) >= 0; on_progress()) {
    const off_t hole = ::lseek(file->get(), at, SEEK_HOLE);
    if (hole <= at) return os_failure("looking for holes in " + path);
    const auto size = static_cast<std::size_t>(std::min(dug_piece_bytes, hole - at));
    const Bytes piece = TRY(read_at(file->get(), static_cast<std::uint64_t>(at), size));
    for (std::size_t start = 0; start + block <= piece.size();) {
      std::size_t end = start;
      while (end + block <= piece.size() && is_zero_block(BytesView(piece).substr(end, block)))
        end += block;
      if (end > start)
        ::fallocate(file->get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                    at + static_cast<off_t>(start), static_cast<off_t>(end - start));
      start = end + block;
    }
    at += static_cast<off_t>(piece.size());
  }
  const timespec times[] = {before.st_atim, before.st_mtim};
  struct stat after{};
  if (::fchmod(file->get(), before.st_mode & 07777) != 0 || ::futimens(file->get(), times) != 0 ||
      ::fstat(file->get(), &after) != 0)
    return os_failure("making holes in " + path);
  return (before.st_blocks - after.st_blocks) * 512;
}

}  // namespace

Result<> dig_holes(const std::string& folder, std::int64_t bytes,
                   const std::function<void()>& on_progress) {
  const auto files = TRY(large_files_below(folder));
  for (const auto& [blocks, path] : files) {
    if (bytes > 0) bytes -= TRY(dig_file(path, on_progress));
  }
  return {};
}

Result<SparseWriter> SparseWriter::create(const std::string& path) {
  return SparseWriter(TRY(open_file(path, O_WRONLY | O_CREAT | O_EXCL)));
}

void SparseWriter::append(BytesView data) {
  while (written_ && !data.empty()) {
    const BytesView block =
        data.substr(0, block_bytes - static_cast<std::size_t>(size_bytes_ % block_bytes));
    if (!is_zero_block(block)) written_ = write_at(file_.get(), size_bytes_, block);
    size_bytes_ += block.size();
    data.remove_prefix(block.size());
  }
}

Result<std::uint64_t> SparseWriter::finish() {
  if (!written_) return std::unexpected(written_.error());
  struct stat facts{};
  if (::ftruncate(file_.get(), static_cast<off_t>(size_bytes_)) != 0 ||
      ::fstat(file_.get(), &facts) != 0)
    return os_failure("finishing a file with holes");
  return static_cast<std::uint64_t>(facts.st_blocks) * 512;
}

}  // namespace tripod::boards
