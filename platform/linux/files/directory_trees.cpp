#include "platform/linux/files/directory_trees.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <format>
#include <set>
#include <thread>

#include "platform/base/text.h"
#include "platform/linux/files/file_reader.h"
#include "platform/linux/files/file_storage.h"
#include "platform/linux/files/folder_reader.h"
#include "platform/linux/files/tree_writer.h"
#include "platform/linux/uv_handle.h"

namespace tripod::linux_os {
namespace {

constexpr std::size_t mount_options_bytes_max = 4095;  // a page for the kernel
constexpr std::size_t mounts_bytes_max = 16 * 1024 * 1024;

std::unexpected<Error> failed(std::string_view doing, std::string_view path) {
  return std::unexpected(file_error(errno, doing, path));
}

class Hold final : public os::TreeHold {
 public:
  explicit Hold(Descriptor locked) : locked_(std::move(locked)) {}

 private:
  Descriptor locked_;
};

/// The option string of the kernel has no room for the whole paths of many layers: they are named
/// from their folder, and only a thread of its own may go there.
int mount_from(const std::string& folder, const std::string& point, const std::string& options) {
  int error = 0;
  std::thread([&] {
    const bool mounted = ::unshare(CLONE_FS) == 0 && ::chdir(folder.c_str()) == 0 &&
                         ::mount("overlay", point.c_str(), "overlay", 0, options.c_str()) == 0;
    if (!mounted) error = errno;
  }).join();
  return error;
}

/// The folder is seen at `point`, too, with the owners that a namespace gives them; a tree's owner
/// there owns `upper`. (What is mounted over it later keeps it; both go together.)
Result<> map_users(const os::Overlay& overlay, const std::string& upper) {
  const Descriptor users(::open(overlay.users.c_str(), O_RDONLY | O_CLOEXEC));
  const Descriptor seen(
      ::open_tree(AT_FDCWD, overlay.folder.c_str(), OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC));
  if (!users || !seen) return failed("opening", users ? overlay.folder : overlay.users);
  mount_attr mapped{};
  mapped.attr_set = MOUNT_ATTR_IDMAP;
  mapped.propagation = MS_PRIVATE;  // a copy of a shared mount would pass the overlay on to it
  mapped.userns_fd = static_cast<std::uint64_t>(users.get());
  struct stat owner{};
  const std::string top = std::format("{}/{}", overlay.point, overlay.layers.front());
  if (::mount_setattr(seen.get(), "", AT_EMPTY_PATH, &mapped, sizeof(mapped)) != 0 ||
      ::move_mount(seen.get(), "", AT_FDCWD, overlay.point.c_str(), MOVE_MOUNT_F_EMPTY_PATH) != 0 ||
      ::stat(top.c_str(), &owner) != 0 || ::chown(upper.c_str(), owner.st_uid, owner.st_gid) != 0) {
    return failed("mapping users at", overlay.point);
  }
  return {};
}

Result<> make_folder(const std::string& path) {
  if (::mkdir(path.c_str(), 0755) != 0 || ::chmod(path.c_str(), 0755) != 0)
    return failed("making folder", path);
  return {};
}

}  // namespace

Result<std::unique_ptr<os::TreeWriter>> DirectoryTrees::create(const std::string& place) {
  return std::make_unique<DirectoryWriter>(place, TRY(make_unfinished(place)));
}

Result<std::unique_ptr<os::TreeHold>> DirectoryTrees::hold(const std::string& place) {
  TreeFolder tree = TRY(open_tree(place, false));
  return std::make_unique<Hold>(std::move(tree.folder));
}

Result<std::unique_ptr<os::FileReader>> DirectoryTrees::open_file(const std::string& place,
                                                                  const std::string& path) {
  return open_file_in_root(place, path);
}

Result<std::vector<std::string>> DirectoryTrees::list(const std::string& folder) {
  auto names = TRY(FileStorage().list(folder));
  std::erase_if(names, [](const std::string& name) { return name.contains(unfinished_mark); });
  return names;
}

Result<> DirectoryTrees::move(const std::string& from, const std::string& to) {
  return rename_tree(from, to);
}

Result<> DirectoryTrees::discard(const std::string& place) {
  const TreeFolder tree = TRY(open_tree(place, true));
  return unfinish(tree);
}

Result<> DirectoryTrees::sweep(const std::string& folder) {
  for (const std::string& name : TRY(FileStorage().list(folder))) {
    if (!name.contains(unfinished_mark)) continue;
    const std::string path = std::format("{}/{}", folder, name);
    if (const auto tree = open_tree(path, true)) TRY(remove_tree(AT_FDCWD, path));
  }
  return {};
}

Result<> DirectoryTrees::make_overlay(const os::Overlay& overlay) {
  const std::string options =
      std::format("lowerdir={},upperdir={}/upper,workdir={}/work,volatile",
                  join(overlay.layers, ":"), overlay.changes, overlay.changes);
  for (const std::string* path : {&overlay.point, &overlay.changes}) {
    if (path->starts_with('/') && !path->contains(',') && !path->contains('\\')) continue;
    return fail(ErrorCode::invalid, std::format("\"{}\" cannot be mounted: expected an absolute "
                                                "path without commas and backslashes",
                                                *path));
  }
  if (options.size() > mount_options_bytes_max) {
    return fail(ErrorCode::too_large,
                std::format("{} layers are too many to be mounted", overlay.layers.size()));
  }
  TRY(make_folder(overlay.point));
  TRY(make_folder(overlay.changes));
  TRY(make_folder(overlay.changes + "/upper"));
  TRY(make_folder(overlay.changes + "/work"));
  if (!overlay.users.empty()) TRY(map_users(overlay, overlay.changes + "/upper"));
  const std::string& from = overlay.users.empty() ? overlay.folder : overlay.point;
  if (const int error = mount_from(from, overlay.point, options); error != 0) {
    return std::unexpected(file_error(error, "mounting an overlay at", overlay.point));
  }
  restore_implied_folders(overlay);
  return {};
}

Result<> DirectoryTrees::remove_overlay(const std::string& point, const std::string& changes) {
  // Several may lie over each other; who still works there does not hinder it.
  while (::umount2(point.c_str(), MNT_DETACH | UMOUNT_NOFOLLOW) == 0) continue;
  if (errno != EINVAL && errno != ENOENT) return failed("unmounting", point);
  if (::rmdir(point.c_str()) != 0 && errno != ENOENT) return failed("removing", point);
  return remove_tree(AT_FDCWD, changes);
}

Result<std::vector<std::vector<std::string>>> DirectoryTrees::overlays(
    const std::string& /*folder*/) {
  constexpr std::string_view mark = " - overlay ";
  constexpr std::string_view lower = "lowerdir=";
  const Bytes mounts = TRY(FileStorage().read_file("/proc/self/mountinfo", mounts_bytes_max));
  std::vector<std::vector<std::string>> found;
  for (const std::string_view line : split(mounts, '\n')) {
    const std::size_t type = line.find(mark);
    const std::size_t begin = type == line.npos ? type : line.find(lower, type);
    if (begin == line.npos) continue;
    std::string_view layers = line.substr(begin + lower.size());
    layers = layers.substr(0, layers.find(','));
    const auto names = split(layers, ':');
    found.emplace_back(names.begin(), names.end());
  }
  return found;
}

Result<std::uint64_t> DirectoryTrees::used_bytes(const std::string& folder) {
  constexpr std::uint64_t block_bytes = 512;  // stat(2)
  // Beyond these the result is an estimate: the tree's size must not decide this program's memory.
  constexpr std::size_t waiting_bytes_max = 4 * 1024 * 1024;
  constexpr std::size_t seen_max = 100'000;
  std::size_t waiting_bytes = folder.size();
  std::uint64_t blocks = 0;
  std::set<ino_t> seen;
  std::vector<std::string> waiting{folder};
  while (!waiting.empty()) {
    const std::string path = std::move(waiting.back());
    waiting.pop_back();
    waiting_bytes -= path.size();
    const Descriptor opened(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    struct stat status{};
    if (!opened || ::fstat(opened.get(), &status) != 0) {
      if (errno == ENOENT && path != folder) continue;  // removed meanwhile
      return failed("measuring", path);
    }
    blocks += static_cast<std::uint64_t>(status.st_blocks);
    TRY(read_folder(opened.get(), path, [&](const FolderEntry& entry) {
      if (::fstatat(opened.get(), entry.name, &status, AT_SYMLINK_NOFOLLOW) != 0) return true;
      const bool is_folder = S_ISDIR(status.st_mode);
      if (is_folder && waiting_bytes < waiting_bytes_max) {
        waiting_bytes += waiting.emplace_back(std::format("{}/{}", path, entry.name)).size();
      } else if (is_folder || status.st_nlink == 1 || seen.size() >= seen_max ||
                 seen.insert(status.st_ino).second) {
        blocks += static_cast<std::uint64_t>(status.st_blocks);
      }
      return true;
    }));
  }
  return blocks * block_bytes;
}

Result<os::DiskSpace> DirectoryTrees::disk_space(const std::string& path) {
  struct statvfs disk{};
  if (::statvfs(path.c_str(), &disk) != 0) return failed("measuring the disk of", path);
  return os::DiskSpace{.total_bytes = std::uint64_t{disk.f_blocks} * disk.f_frsize,
                       .free_bytes = std::uint64_t{disk.f_bavail} * disk.f_frsize};
}

Result<std::unique_ptr<os::TreeHold>> DirectoryTrees::lock(const std::string& file) {
  Descriptor locked(::open(file.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  if (!locked) return failed("opening", file);
  while (::flock(locked.get(), LOCK_EX) != 0) {
    if (errno != EINTR) return failed("locking", file);
  }
  return std::make_unique<Hold>(std::move(locked));
}

}  // namespace tripod::linux_os
