#include "platform/linux/files/locked_folder.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>

#include "platform/linux/files/file_storage.h"
#include "platform/linux/files/tree_folder.h"
#include "platform/linux/uv_handle.h"

namespace tripod::linux_os {

Result<LockedFolder> LockedFolder::open(const std::string& path) {
  Descriptor folder(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!folder) return std::unexpected(file_error(errno, "opening the folder", path));
  if (::flock(folder.get(), LOCK_EX | LOCK_NB) == 0) return LockedFolder(path, std::move(folder));
  if (errno != EWOULDBLOCK) return std::unexpected(file_error(errno, "locking", path));
  return fail(ErrorCode::conflict, "another command is using " + path + "; wait for its end");
}

bool LockedFolder::is_private() const {
  struct stat status{};
  return ::fstat(folder_.get(), &status) == 0 && (status.st_mode & (S_IRWXG | S_IRWXO)) == 0;
}

bool LockedFolder::make_private() const {
  return is_private() || (::fchmod(folder_.get(), S_IRWXU) == 0 && is_private());
}

Result<std::vector<std::string>> LockedFolder::list_files(const std::string& subfolder) const {
  // fts(3) would take a read error for the end of a folder. On 32-bit systems, an inode number or
  // an offset of 64 bits is such an error.
  std::vector<std::string> files;
  for (std::vector<std::string> pending = {subfolder}; !pending.empty();) {
    const std::string entry = std::move(pending.back());
    pending.pop_back();
    const std::string path = path_ + "/" + entry;
    struct stat status{};
    if (::fstatat(AT_FDCWD, path.c_str(), &status, entry == subfolder ? 0 : AT_SYMLINK_NOFOLLOW) !=
        0) {
      if (errno != ENOENT) return std::unexpected(file_error(errno, "listing", path));
    } else if (S_ISDIR(status.st_mode)) {
      for (const std::string& name : TRY(FileStorage().list(path)))
        pending.push_back(std::format("{}/{}", entry, name));
    } else {
      files.push_back(entry);
    }
  }
  std::ranges::sort(files);
  return files;
}

Result<> LockedFolder::remove_tree(const std::string& subfolder) const {
  return linux_os::remove_tree(folder_.get(), subfolder);
}

Result<> LockedFolder::sync() const {
  if (::syncfs(folder_.get()) != 0) return std::unexpected(file_error(errno, "syncing", path_));
  return {};
}

}  // namespace tripod::linux_os
