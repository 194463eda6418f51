// The part of PodGround that mounts file systems for volumes.

#include "platform/boards/system/mounts.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include <algorithm>
#include <climits>
#include <cstdlib>
#include <format>

#include "platform/base/text.h"
#include "platform/boards/containers/pod_ground.h"
#include "platform/boards/disk/formatting.h"
#include "platform/boards/system/command.h"
#include "platform/boards/system/files.h"
#include "platform/os/mount_options.h"

namespace tripod::boards {
namespace {

/// Options that are flags of mount(2), and not the file system's business.
struct MountFlag {
  std::string_view option;
  unsigned long flag;
};
constexpr MountFlag mount_flags[] = {{"ro", MS_RDONLY},
                                     {"noatime", MS_NOATIME},
                                     {"nodiratime", MS_NODIRATIME},
                                     {"relatime", MS_RELATIME},
                                     {"noexec", MS_NOEXEC},
                                     {"strictatime", MS_STRICTATIME},
                                     {"nosuid", MS_NOSUID},
                                     {"nodev", MS_NODEV},
                                     {"bind", MS_BIND},
                                     {"rw", 0},
                                     {"atime", 0},
                                     {"exec", 0},
                                     {"suid", 0},
                                     {"dev", 0},
                                     {"defaults", 0},
                                     {os::format_if_blank, 0}};

/// Does not ask the file system, whose server may be away.
bool is_mount_point(const std::string& path) {
  struct statx facts{};
  return ::statx(AT_FDCWD, path.c_str(), AT_STATX_DONT_SYNC, 0, &facts) == 0 &&
         (facts.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

bool is_remote_mount_root(const Descriptor& folder) {
  struct statx facts{};
  return ::statx(folder.get(), "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, 0, &facts) == 0 &&
         (facts.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0 &&
         std::ranges::contains(boards::remote_mounts(),
                               std::format("{}:{}", facts.stx_dev_major, facts.stx_dev_minor),
                               &os::RemoteMount::device);
}

Result<> format_blank_device(const os::FileSystem& what) {
  // Two pods may start at once.
  const Descriptor lock = TRY(open_file(what.source, O_RDONLY));
  if (::flock(lock.get(), LOCK_EX) != 0) return os_failure("locking " + what.source);
  if (!TRY(is_blank(what.source))) return {};
  if (what.type != "ext2" && what.type != "ext3" && what.type != "ext4") {
    return fail(ErrorCode::unsupported,
                std::format("{} is blank, and the node cannot make the file system {}", what.source,
                            what.type));
  }
  const CommandOutcome made = run_to_completion(
      {"/sbin/mke2fs", "-qF", "-m0", "-Enodiscard", "-t" + what.type, what.source},
      std::chrono::hours(1));
  if (made.succeeded) return {};
  return fail(ErrorCode::io, std::format("formatting {}: {}", what.source, made.output));
}

}  // namespace

std::vector<std::string> PodGround::mounts_below(const std::string& folder) {
  char real[PATH_MAX];  // the kernel's table has no links
  if (::realpath(folder.c_str(), real) == nullptr) return {};
  std::vector<std::string> points = boards::mounts_below(mount_table(), real, {});
  for (std::string& point : points) point.replace(0, std::string_view(real).size(), folder);
  return points;
}

std::vector<os::RemoteMount> PodGround::remote_mounts() {
  return boards::remote_mounts();
}

bool PodGround::is_remote_mount_point(const std::string& path) {
  const Result<Descriptor> folder = open_file(path, O_PATH);
  return folder && is_remote_mount_root(*folder);
}

/// The view is a bind mount that is attached nowhere, so nothing propagates into it.
Result<os::BareFolder> PodGround::without_mounts(const std::string& folder) {
  const Descriptor found = TRY(open_file(folder, O_PATH));
  if (is_remote_mount_root(found))
    return fail(ErrorCode::unavailable, "another file system is mounted over " + folder);
  auto view = std::make_shared<Descriptor>(
      ::open_tree(found.get(), "", AT_EMPTY_PATH | OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC));
  // Where this process may not mount, neither may its pods.
  if (!*view && (errno == EPERM || errno == ENOSYS)) return os::BareFolder{folder};
  if (!*view) return os_failure("opening " + folder);
  std::string path = std::format("/proc/self/fd/{}/.", view->get());
  return os::BareFolder{std::move(path), std::move(view)};
}

Result<> PodGround::mount(const os::FileSystem& what, const std::string& point) {
  TRY(make_folders(point, 0755));
  if (std::ranges::contains(what.options, os::format_if_blank)) TRY(format_blank_device(what));
  unsigned long flags = 0;
  std::vector<std::string_view> own;
  for (const std::string& option : what.options) {
    const auto* found = std::ranges::find(mount_flags, option, &MountFlag::option);
    if (found == std::end(mount_flags)) own.emplace_back(option);
    if (found != std::end(mount_flags)) flags |= found->flag;
  }
  const std::string options = join(own, ",");
  if (::mount(what.source.c_str(), point.c_str(), what.type.c_str(), flags, options.c_str()) == 0) {
    // Else later mounts below the source would appear here, and be unmounted with this one.
    if ((flags & MS_BIND) != 0 &&
        ::mount(nullptr, point.c_str(), nullptr, MS_PRIVATE, nullptr) != 0)
      return os_failure("making the mount private: " + point);
    return {};
  }
  if (errno == ENODEV) {
    return fail(ErrorCode::unsupported,
                std::format("the kernel of this node has no file system \"{}\"", what.type));
  }
  return std::unexpected(os_error(errno, std::format("mounting {} ({})", what.source, options)));
}

Result<> PodGround::bind(const std::string& source, const std::string& point,
                         const std::string& users) {
  const Descriptor tree(
      ::open_tree(AT_FDCWD, source.c_str(), OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_RECURSIVE));
  if (!tree) return os_failure("opening " + source);
  if (!users.empty()) {
    const Descriptor space = TRY(open_file(users, O_RDONLY));
    mount_attr mapped{};
    mapped.attr_set = MOUNT_ATTR_IDMAP;
    mapped.userns_fd = static_cast<std::uint64_t>(space.get());
    if (::mount_setattr(tree.get(), "", AT_EMPTY_PATH | AT_RECURSIVE, &mapped, sizeof mapped) != 0)
      return os_failure("mapping the owners of " + source + " (its file system must support that)");
  }
  TRY(make_folder(point.substr(0, point.rfind('/')), 0755, {}));
  if (kind_of(source) == "directory") {
    TRY(make_folders(point, 0755));
  } else {
    TRY(open_file(point, O_RDONLY | O_CREAT));
  }
  if (::move_mount(tree.get(), "", AT_FDCWD, point.c_str(), MOVE_MOUNT_F_EMPTY_PATH) != 0)
    return os_failure("binding " + source);
  return {};
}

Result<> PodGround::share_mounts(const std::string& path) {
  constexpr int depth_max = 256;
  std::string top = kind_of(path) == "directory" ? path : path.substr(0, path.rfind('/') + 1);
  for (int depth = 0; depth < depth_max && !is_mount_point(top); ++depth) top += "/..";
  if (::mount(nullptr, top.c_str(), nullptr, MS_SHARED, nullptr) != 0)
    return os_failure("sharing the mounts of " + path);
  return {};
}

}  // namespace tripod::boards
