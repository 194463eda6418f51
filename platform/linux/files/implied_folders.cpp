#include "platform/linux/files/implied_folders.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>

#include "platform/base/text.h"
#include "platform/linux/descriptor.h"
#include "platform/linux/files/openat2.h"

namespace tripod::linux_os {
namespace {

constexpr const char* implied_attribute = "trusted.tripod.implied";
constexpr std::size_t implied_bytes_max = 2048;  // ext4 has one block for all attributes
constexpr std::size_t implied_folders_max = 128;

Descriptor open_without_links(const std::string& root, const std::string& path) {
  const Descriptor top(::open(root.c_str(), O_PATH | O_CLOEXEC));
  open_how how{};
  how.flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC;
  how.resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS;
  return Descriptor(openat2(top.get(), path.c_str(), how));
}

std::set<std::string> implied_in(const std::string& layer) {
  std::string text(implied_bytes_max, '\0');
  const ssize_t size = ::getxattr(layer.c_str(), implied_attribute, text.data(), text.size());
  std::set<std::string> paths;
  if (size <= 0) return paths;
  text.resize(static_cast<std::size_t>(size) - 1);
  for (const std::string_view path : split(text, '\0')) paths.emplace(path);
  return paths;
}

void copy_mode_and_owner(const struct stat& wanted, const os::Overlay& overlay,
                         const std::string& path) {
  const Descriptor folder = open_without_links(overlay.point, path);
  struct stat root{};  // its owner is where the ids of a user namespace begin
  struct stat present{};
  if (::fstat(folder.get(), &present) != 0 || ::stat(overlay.point.c_str(), &root) != 0) return;
  constexpr uid_t mapped_ids = 65'536;
  const bool is_mapped =
      overlay.users.empty() || std::max(wanted.st_uid, wanted.st_gid) < mapped_ids;
  const uid_t user = root.st_uid + wanted.st_uid;
  const gid_t group = root.st_uid + wanted.st_gid;
  if (is_mapped && (present.st_uid != user || present.st_gid != group))
    std::ignore = ::fchown(folder.get(), user, group);
  if (present.st_mode != wanted.st_mode) ::fchmod(folder.get(), wanted.st_mode & 07777);
}

}  // namespace

void ImpliedFolders::add(const std::string& path) {
  paths_.emplace(path.size(), path);
  if (paths_.size() > implied_folders_max) paths_.erase(std::prev(paths_.end()));
}

void ImpliedFolders::save(int root) const {
  std::string text;
  for (const auto& [size, path] : paths_)
    if (text.size() + size < implied_bytes_max) text += path + '\0';
  if (!text.empty()) ::fsetxattr(root, implied_attribute, text.data(), text.size(), 0);
}

void restore_implied_folders(const os::Overlay& overlay) {
  std::set<std::string> all;
  std::vector<std::pair<std::string, std::set<std::string>>> layers;
  for (const std::string& name : overlay.layers) {
    const std::string layer = overlay.folder + "/" + name;
    const std::set<std::string>& own = layers.emplace_back(layer, implied_in(layer)).second;
    if (all.size() < 4 * implied_folders_max) all.insert(own.begin(), own.end());
  }
  for (const std::string& path : all) {
    for (const auto& [layer, implied] : layers) {
      if (implied.contains(path)) continue;
      const Descriptor folder = open_without_links(layer, path);
      if (!folder && errno == ENOENT) continue;
      struct stat wanted{};
      if (folder && ::fstat(folder.get(), &wanted) == 0) copy_mode_and_owner(wanted, overlay, path);
      break;
    }
  }
}

}  // namespace tripod::linux_os
