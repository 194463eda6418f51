#include "platform/linux/files/locked_folder.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <cerrno>

#include "platform/linux/files/tree_folder.h"
#include "platform/linux/files/tree_listing.h"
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
  return list_tree(path_, subfolder);
}

Result<> LockedFolder::remove_tree(const std::string& subfolder) const {
  return linux_os::remove_tree(folder_.get(), subfolder);
}

Result<> LockedFolder::sync() const {
  if (::syncfs(folder_.get()) != 0) return std::unexpected(file_error(errno, "syncing", path_));
  return {};
}

}  // namespace tripod::linux_os
