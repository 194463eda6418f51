#include "platform/linux/files/locked_folder.h"

#include <fcntl.h>
#include <fts.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <memory>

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
  std::string root = path_ + "/" + subfolder;
  char* const roots[] = {root.data(), nullptr};
  const std::unique_ptr<FTS, int (*)(FTS*)> walk(
      ::fts_open(roots, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, nullptr), ::fts_close);
  if (!walk) return std::unexpected(file_error(errno, "listing", root));
  std::vector<std::string> files;
  while (const FTSENT* entry = ::fts_read(walk.get())) {
    const int kind = entry->fts_info;
    if (kind == FTS_NS && entry->fts_errno == ENOENT) continue;
    if (kind == FTS_NS || kind == FTS_DNR || kind == FTS_ERR)
      return std::unexpected(file_error(entry->fts_errno, "listing", entry->fts_path));
    if (kind != FTS_D && kind != FTS_DP) files.emplace_back(entry->fts_path + path_.size() + 1);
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
