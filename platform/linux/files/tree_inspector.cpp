// DirectoryTrees::inspect(). It reads with O_DIRECT, because dropping the page cache would miss the
// pages that running programs have mapped, and would slow those programs down.

#include <fcntl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>

#include "platform/linux/descriptor.h"
#include "platform/linux/files/directory_trees.h"
#include "platform/linux/files/openat2.h"
#include "platform/linux/uv_handle.h"

namespace tripod::linux_os {
namespace {

constexpr std::size_t direct_block_bytes = 4096;

std::unexpected<Error> inspection_failed(std::string_view path) {
  const int number = errno;
  Error error = file_error(number, "reading", path);
  if (number == EMFILE || number == ENFILE || number == ENOMEM || number == EAGAIN)
    error.code = ErrorCode::exhausted;
  return std::unexpected(std::move(error));
}

class DirectReader final : public os::FileReader {
 public:
  DirectReader(Descriptor file, std::string path, std::uint64_t size_bytes)
      : file_(std::move(file)), path_(std::move(path)), size_bytes_(size_bytes) {
    // File systems that refuse O_DIRECT can still drop their clean pages.
    if (::fcntl(file_.get(), F_SETFL, O_DIRECT) != 0) drop_cache();
  }

  std::uint64_t size_bytes() const override { return size_bytes_; }
  Result<Bytes> read(std::size_t bytes_max) override {
    const auto wanted =
        static_cast<std::size_t>(std::min<std::uint64_t>(bytes_max, size_bytes_ - offset_));
    if (wanted == 0) return Bytes();
    // O_DIRECT needs whole blocks, in the file and in memory.
    const auto skipped = static_cast<std::size_t>(offset_ % direct_block_bytes);
    const std::size_t length =
        (skipped + wanted + direct_block_bytes - 1) / direct_block_bytes * direct_block_bytes;
    Bytes buffer(length + direct_block_bytes, '\0');
    void* aligned = buffer.data();
    std::size_t space = buffer.size();
    std::align(direct_block_bytes, length, aligned, space);
    const auto from = static_cast<off_t>(offset_ - skipped);
    ssize_t size = ::pread(file_.get(), aligned, length, from);
    if (size < 0 && errno == EINVAL) {  // the disk has larger blocks
      ::fcntl(file_.get(), F_SETFL, 0);
      drop_cache();
      size = ::pread(file_.get(), aligned, length, from);
    }
    if (size < 0) return inspection_failed(path_);
    if (std::cmp_less(size, skipped + wanted))
      return fail(ErrorCode::io, path_ + " cannot be read to its end");
    offset_ += wanted;
    return buffer.substr(buffer.size() - space + skipped, wanted);
  }

 private:
  void drop_cache() const { ::posix_fadvise(file_.get(), 0, 0, POSIX_FADV_DONTNEED); }

  Descriptor file_;
  std::string path_;
  std::uint64_t size_bytes_;
  std::uint64_t offset_ = 0;
};

class DirectoryInspector final : public os::TreeInspector {
 public:
  explicit DirectoryInspector(Descriptor root) : root_(std::move(root)) {}

  Result<std::unique_ptr<os::FileReader>> open_file(const std::string& path) override {
    Opened file = TRY(open(path, O_RDONLY | O_NONBLOCK));  // it may be a pipe
    if (!S_ISREG(file.status.st_mode))
      return fail(ErrorCode::invalid, path + " is not a regular file");
    return std::make_unique<DirectReader>(std::move(file.descriptor), path,
                                          static_cast<std::uint64_t>(file.status.st_size));
  }

  Result<os::TreeEntry> entry(const std::string& path) override {
    using Kind = os::TreeEntry::Kind;
    const Opened file = TRY(open(path, O_PATH | O_NOFOLLOW));
    const mode_t mode = file.status.st_mode;
    os::TreeEntry out{.kind = Kind::pipe,
                      .path = path,
                      .mode = mode & 07777,
                      .user = file.status.st_uid,
                      .group = file.status.st_gid};
    if (S_ISREG(mode)) out.kind = Kind::file;
    if (S_ISDIR(mode)) out.kind = Kind::directory;
    if (!S_ISLNK(mode)) return out;
    out.kind = Kind::symbolic_link;
    out.target.resize(PATH_MAX);
    const ssize_t size =
        ::readlinkat(file.descriptor.get(), "", out.target.data(), out.target.size());
    if (size < 0) return inspection_failed(path);
    out.target.resize(static_cast<std::size_t>(size));
    return out;
  }

  Result<std::uint64_t> size_bytes(const std::string& path) override {
    const Opened file = TRY(open(path, O_PATH | O_NOFOLLOW));
    return static_cast<std::uint64_t>(file.status.st_size);
  }

 private:
  struct Opened {
    Descriptor descriptor;
    struct stat status{};
  };

  Result<Opened> open(const std::string& path, unsigned flags) const {
    open_how how{};
    how.flags = flags | O_CLOEXEC;
    how.resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS;
    const char* name = path.empty() ? "." : path.c_str();
    Opened file{Descriptor(openat2(root_.get(), name, how))};
    if (!file.descriptor || ::fstat(file.descriptor.get(), &file.status) != 0)
      return inspection_failed(path);
    return file;
  }

  Descriptor root_;
};

}  // namespace

Result<std::unique_ptr<os::TreeInspector>> DirectoryTrees::inspect(const std::string& folder) {
  // O_NOATIME does not cover symbolic links. A detached, read-only mount does; it needs root.
  Descriptor root(::open_tree(AT_FDCWD, folder.c_str(), OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC));
  mount_attr attributes{};
  attributes.attr_set = MOUNT_ATTR_RDONLY | MOUNT_ATTR_NODEV;
  if (!root || ::mount_setattr(root.get(), "", AT_EMPTY_PATH, &attributes, sizeof(attributes)) != 0)
    root = Descriptor(::open(folder.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  if (!root) return inspection_failed(folder);
  return std::make_unique<DirectoryInspector>(std::move(root));
}

}  // namespace tripod::linux_os
