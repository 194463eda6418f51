#include "platform/boards/backup/sparse_writer.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace tripod::boards {

Result<SparseWriter> SparseWriter::create(const std::string& path) {
  return SparseWriter(TRY(open_file(path, O_WRONLY | O_CREAT | O_EXCL)));
}

void SparseWriter::append(BytesView data) {
  while (written_ && !data.empty()) {
    const BytesView block =
        data.substr(0, block_bytes - static_cast<std::size_t>(size_bytes_ % block_bytes));
    if (block.find_first_not_of('\0') != BytesView::npos)
      written_ = write_at(file_.get(), size_bytes_, block);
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
