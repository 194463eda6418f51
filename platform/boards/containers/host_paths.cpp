#include "platform/boards/containers/host_paths.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <format>

#include "platform/base/text.h"
#include "platform/boards/containers/pod_ground.h"
#include "platform/boards/system/files.h"
#include "platform/boards/system/host.h"

namespace tripod::boards {
namespace {

std::string store_entry_of(std::string_view path) {
  std::string name;
  for (const char c : path.substr(1))
    name += c == '/' ? "%2F" : c == '%' ? "%25" : std::string_view(&c, 1);
  return name;
}

std::string host_path_of(std::string_view entry) {
  std::string path = "/";
  for (std::size_t at = 0; at < entry.size(); at += entry[at] == '%' ? 3U : 1U)
    path += entry.substr(at).starts_with("%2F") ? '/' : entry[at];
  return path;
}

Result<bool> has_entry_below(const std::string& store, const std::string& folder) {
  const std::vector<std::string> entries = TRY(os::empty_if_missing(names_in(store)));
  return std::ranges::any_of(entries, [&](const std::string& entry) {
    return host_path_of(entry).starts_with(folder + "/");
  });
}

Result<> make_entry(const std::string& path, bool is_file) {
  if (!is_file) return make_folders(path, 0755);
  TRY(open_file(path, O_RDONLY | O_CREAT, 0644));
  return {};
}

/// Other helper processes may do the same at this moment.
Result<> mount_entry(const std::string& store, const std::string& point, bool is_file, dev_t root) {
  TRY(make_folders(store, 0700));
  const Descriptor lock = TRY(open_file(store, O_RDONLY | O_DIRECTORY));
  if (::flock(lock.get(), LOCK_EX) != 0) return os_failure("locking " + store);
  struct stat status{};
  if (::stat(point.c_str(), &status) == 0 && status.st_dev != root) return {};
  const std::string entry = std::format("{}/{}", store, store_entry_of(point));
  TRY(make_entry(entry, is_file));
  TRY(make_entry(point, is_file));
  if (::mount(entry.c_str(), point.c_str(), nullptr, MS_BIND, nullptr) != 0)
    return os_failure(std::format("mounting {} on {}", entry, point));
  return {};
}

/// For a path that does not exist yet, the nearest folder above it decides.
bool lies_in_memory(std::string path) {
  struct statfs system{};
  while (::statfs(path.empty() ? "/" : path.c_str(), &system) != 0) {
    if (errno != ENOENT || !path.contains('/')) return false;
    path.resize(path.rfind('/'));
  }
  const auto type = static_cast<std::uint32_t>(system.f_type);
  return type == TMPFS_MAGIC || type == RAMFS_MAGIC;
}

/// Returns false if data at `path` would be in memory.
Result<bool> persist_volume(const std::string& path, const std::string& store, dev_t root) {
  struct stat status{};
  const bool exists = ::stat(path.c_str(), &status) == 0;
  // Devices, sockets and pipes keep no data in their file system.
  if (exists && !S_ISDIR(status.st_mode) && !S_ISREG(status.st_mode)) return true;
  // A mount would hide files, also those of entries that are not mounted yet. A link would not lead
  // to the entry after a reboot.
  if (exists && S_ISDIR(status.st_mode) && status.st_dev == root &&
      TRY(names_in(path, 1)).empty() && !TRY(has_entry_below(store, path)) &&
      real_path(path) == path) {
    TRY(mount_entry(store, path, false, root));
    const Descriptor folder = TRY(open_file(path, O_RDONLY | O_DIRECTORY));
    if (::fchown(folder.get(), status.st_uid, status.st_gid) != 0 ||
        ::fchmod(folder.get(), status.st_mode & ALLPERMS) != 0 || ::fsync(folder.get()) != 0)
      return os_failure("keeping the owner and mode of " + path);
  }
  return !lies_in_memory(path);
}

}  // namespace

bool is_root_in_memory() {
  return lies_in_memory("/");
}

void unmount_host_paths(const std::string& store) {
  for (const std::string& entry : os::empty_on_error(names_in(store)))
    while (::umount2(host_path_of(entry).c_str(), MNT_DETACH) == 0) continue;
}

Result<bool> PodGround::persist_host_path(const std::string& path, const std::string& store,
                                          std::string_view kind) {
  struct stat root{};
  if (::stat("/", &root) != 0) return os_failure("looking at /");
  std::vector<std::string_view> parts = split(path, '/');
  std::erase_if(parts, [](std::string_view part) { return part.empty() || part == "."; });
  if (kind == "volume") return persist_volume("/" + join(parts, "/"), store, root.st_dev);
  std::string point;
  for (std::size_t at = 0; at < parts.size(); ++at) {
    point += std::format("/{}", parts[at]);
    struct stat status{};
    const bool exists = ::stat(point.c_str(), &status) == 0;
    if (exists && status.st_dev != root.st_dev) return true;
    std::string stored = kind_of(std::format("{}/{}", store, store_entry_of(point)));
    if (stored.empty() && exists) continue;
    // The root had this folder when that entry was made.
    if (stored.empty() && TRY(has_entry_below(store, point))) {
      TRY(make_folders(point, 0755));
      continue;
    }
    if (stored.empty() && kind.empty()) return true;
    if (stored.empty()) stored = at + 1 == parts.size() ? kind : "directory";
    TRY(mount_entry(store, point, stored == "file", root.st_dev));
    return true;
  }
  return false;
}

}  // namespace tripod::boards
