// The part of PodGround that creates, deletes and changes the folders of persistent volumes.

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <format>

#include "platform/boards/containers/pod_ground.h"
#include "platform/boards/system/files.h"

namespace tripod::boards {
namespace {

constexpr int group_walk_depth_max = 400;  // each level holds two descriptors

mode_t group_bits(const struct stat& status) {
  return S_ISDIR(status.st_mode) ? 02770 : 0660;
}

bool has_group(const struct stat& status, gid_t group) {
  return status.st_gid == group && (status.st_mode & group_bits(status)) == group_bits(status);
}

/// `file` is an O_PATH descriptor, so a container that swaps in a link meanwhile gains nothing. A
/// folder is changed after its content: an interrupted walk leaves the top one as it was.
Result<> apply_group(const Descriptor& file, gid_t group, int depth) {
  struct stat status{};
  if (::fstat(file.get(), &status) != 0) return {};
  const std::string path = std::format("/proc/self/fd/{}", file.get());
  if (S_ISDIR(status.st_mode) && depth < group_walk_depth_max) {
    Result<> applied;
    const auto apply = [&](const linux_os::FolderEntry& entry) {
      const Descriptor inner(::openat(file.get(), entry.name, O_PATH | O_NOFOLLOW | O_CLOEXEC));
      applied = apply_group(inner, group, depth + 1);
      return applied.has_value();
    };
    const Result<> listed = linux_os::read_folder(file.get(), "a folder of the volume", apply);
    // An NFS server that denies root a listing denies it the change of group, too.
    if (!listed && listed.error() != ErrorCode::denied) return listed;
    TRY(applied);
  }
  if (has_group(status, group)) return {};
  std::ignore = ::fchownat(file.get(), "", static_cast<uid_t>(-1), group, AT_EMPTY_PATH);
  if (!S_ISLNK(status.st_mode))
    ::chmod(path.c_str(), (status.st_mode & 07777) | group_bits(status));
  return {};
}

}  // namespace

Result<> PodGround::set_volume_group(const std::string& path, std::uint32_t group,
                                     bool on_root_mismatch) {
  const Descriptor top = TRY(open_file(path, O_PATH));
  struct stat status{};
  if (::fstat(top.get(), &status) != 0) return os_failure("looking at " + path);
  if (!on_root_mismatch || !has_group(status, group)) TRY(apply_group(top, group, 0));
  return {};
}

Result<> PodGround::create_volume(const std::string& path) {
  TRY(make_folder(path.substr(0, path.rfind('/')), 0700, {}));
  TRY(make_folder(path, 0777, {}));
  const Descriptor folder = TRY(open_file(path, O_RDONLY | O_DIRECTORY));
  if (::fsync(folder.get()) != 0) return os_failure("syncing " + path);
  return {};
}

Result<> PodGround::delete_volume(const std::string& path) {
  // From the rename on, nothing can put a half deleted folder to use.
  const std::string doomed = path + ".deleting";
  TRY(remove_tree(doomed));
  TRY(remove_tree(::rename(path.c_str(), doomed.c_str()) == 0 ? doomed : path));
  ::rmdir(path.substr(0, path.rfind('/')).c_str());
  return {};
}

}  // namespace tripod::boards
