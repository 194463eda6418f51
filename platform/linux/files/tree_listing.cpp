#include "platform/linux/files/tree_listing.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <format>

#include "platform/linux/files/folder_reader.h"
#include "platform/linux/uv_handle.h"

namespace tripod::linux_os {

Result<std::vector<std::string>> list_tree(const std::string& root, const std::string& subfolder) {
  std::vector<std::string> files;
  for (std::vector<std::string> pending = {subfolder}; !pending.empty();) {
    const std::string relative = std::move(pending.back());
    pending.pop_back();
    const std::string path = std::format("{}/{}", root, relative);
    const int flags = relative == subfolder ? 0 : AT_SYMLINK_NOFOLLOW;
    struct stat status{};
    if (::fstatat(AT_FDCWD, path.c_str(), &status, flags) != 0) {
      if (errno == ENOENT) continue;
      return std::unexpected(file_error(errno, "listing", path));
    }
    if (!S_ISDIR(status.st_mode)) {
      files.push_back(relative);
      continue;
    }
    for (const std::string& name : TRY(names_in(path)))
      pending.push_back(std::format("{}/{}", relative, name));
  }
  std::ranges::sort(files);
  return files;
}

}  // namespace tripod::linux_os
