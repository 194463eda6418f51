#include "platform/linux/files/tree_listing.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <format>
#include <memory>

#include "platform/linux/uv_handle.h"

namespace tripod::linux_os {

Result<std::vector<std::string>> list_tree(const std::string& root, const std::string& subfolder) {
  std::vector<std::string> files;
  for (std::vector<std::string> pending = {subfolder}; !pending.empty();) {
    const std::string relative = std::move(pending.back());
    pending.pop_back();
    const std::string path = std::format("{}/{}", root, relative);
    const auto failure = [&] { return std::unexpected(file_error(errno, "listing", path)); };
    const int flags = relative == subfolder ? 0 : AT_SYMLINK_NOFOLLOW;
    struct stat status{};
    if (::fstatat(AT_FDCWD, path.c_str(), &status, flags) != 0) {
      if (errno == ENOENT) continue;
      return failure();
    }
    if (!S_ISDIR(status.st_mode)) {
      files.push_back(relative);
      continue;
    }
    const std::unique_ptr<DIR, int (*)(DIR*)> folder(::opendir(path.c_str()), ::closedir);
    if (!folder) return failure();
    for (errno = 0; const dirent* entry = ::readdir(folder.get()); errno = 0) {
      if (const std::string_view name = entry->d_name; name != "." && name != "..")
        pending.push_back(std::format("{}/{}", relative, name));
    }
    if (errno != 0) return failure();
  }
  std::ranges::sort(files);
  return files;
}

}  // namespace tripod::linux_os
