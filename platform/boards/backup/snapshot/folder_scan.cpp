#include "platform/boards/backup/snapshot/folder_scan.h"

#include <fcntl.h>
#include <linux/limits.h>
#include <linux/magic.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <format>
#include <thread>

#include "platform/base/check.h"
#include "platform/base/text.h"
#include "platform/linux/files/folder_reader.h"
#include "platform/linux/files/openat2.h"

namespace tripod::boards {
namespace {

constexpr std::int64_t second_ns = 1'000'000'000;
constexpr std::int64_t coarsest_timestamp_ns = 2 * second_ns;
constexpr std::uint32_t write_protecting_file_systems[] = {EXT4_SUPER_MAGIC, XFS_SUPER_MAGIC,
                                                           BTRFS_SUPER_MAGIC, F2FS_SUPER_MAGIC};

std::int64_t nanoseconds_of(const timespec& time) {
  return std::int64_t{time.tv_sec} * second_ns + time.tv_nsec;
}

/// No later change gets an earlier ctime. This clock moves once a tick.
std::int64_t file_clock_ns() {
  timespec time{};
  ::clock_gettime(CLOCK_REALTIME_COARSE, &time);
  return nanoseconds_of(time);
}

/// The kernel refuses a read lease while any process has the file open or mapped for writing
/// (fcntl(2)). The lease ends with the descriptor.
bool may_have_writer(int folder, const std::string& name, ino_t inode) {
  const Descriptor file(
      ::openat(folder, name.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC));
  struct stat facts{};
  // A writer that comes meanwhile causes a signal. SIGURG is ignored, unlike SIGIO.
  return !file || ::fstat(file.get(), &facts) != 0 || facts.st_ino != inode ||
         ::fcntl(file.get(), F_SETSIG, SIGURG) != 0 ||
         ::fcntl(file.get(), F_SETLEASE, F_RDLCK) != 0;
}

ScannedFile::Details& details_of(ScannedFile& file) {
  if (!file.details) file.details = std::make_unique<ScannedFile::Details>();
  return *file.details;
}

Result<> read_attributes(int folder, ScannedFile& file) {
  if (file.details) file.details->attributes.clear();
  const std::string path = std::format("/proc/self/fd/{}/{}", folder, file.name);
  ssize_t size = ::llistxattr(path.c_str(), nullptr, 0);
  if (size == 0 || (size < 0 && errno == ENOTSUP)) return {};
  std::string names(XATTR_LIST_MAX, '\0');
  size = ::llistxattr(path.c_str(), names.data(), names.size());
  if (size < 0) return os_failure("listing the attributes of " + file.name);
  names.resize(static_cast<std::size_t>(size));
  Bytes value(XATTR_SIZE_MAX, '\0');
  for (const std::string_view each : split(names, '\0')) {
    if (each.empty()) continue;
    const std::string name(each);
    size = ::lgetxattr(path.c_str(), name.c_str(), value.data(), value.size());
    if (size < 0 && errno == ENODATA) continue;
    if (size < 0) return os_failure("reading an attribute of " + file.name);
    details_of(file).attributes[name] = value.substr(0, static_cast<std::size_t>(size));
  }
  return {};
}

Result<> read_details(int folder, ScannedFile& file) {
  if (S_ISDIR(file.status.mode)) {
    ScannedFile::Details& details = details_of(file);
    details.path = file.parent == nullptr ? "." : file.parent->path + "/" + file.name;
    details.inode = file.status.inode;
    details.is_listed = false;
  } else {
    file.details.reset();
  }
  if (S_ISLNK(file.status.mode)) {
    char target[PATH_MAX + 1] = {};
    if (::readlinkat(folder, file.name.c_str(), target, PATH_MAX) < 0)
      return std::unexpected(os_error(errno == EINVAL ? ENOENT : errno, "reading " + file.name));
    details_of(file).path = target;
  }
  return read_attributes(folder, file);
}

/// Keeps the entries whose names are still there. Stops behind `count_max` names.
Result<> list_children(int opened, ScannedFile::Details& folder, std::size_t count_max) {
  const std::size_t read_max = count_max == linux_os::all_names ? count_max : count_max + 1;
  std::vector<std::string> names = TRY(linux_os::names_in(opened, folder.path, read_max));
  names.erase(std::ranges::unique(names).begin(), names.end());
  std::vector<ScannedFile> before = std::exchange(folder.children, {});
  folder.children.reserve(names.size());
  auto known = before.begin();
  for (std::string& name : names) {
    while (known != before.end() && known->name < name) ++known;
    if (known != before.end() && known->name == name) {
      folder.children.push_back(std::move(*known++));
    } else {
      folder.children.push_back({.name = std::move(name), .parent = &folder});
    }
  }
  folder.is_listed = names.size() <= count_max;
  return {};
}

Result<> visit_regular_below(const ScannedFile& file,
                             const std::function<Result<>(const ScannedFile&)>& visit) {
  if (S_ISREG(file.status.mode)) return visit(file);
  if (!S_ISDIR(file.status.mode)) return {};
  for (const ScannedFile& child : file.details->children) TRY(visit_regular_below(child, visit));
  return {};
}

}  // namespace

Result<FolderScan> FolderScan::open(const std::string& folder, std::size_t files_max,
                                    std::chrono::seconds write_time_max) {
  FolderScan scan;
  scan.top_ = TRY(open_file(folder, O_RDONLY | O_DIRECTORY));
  struct stat facts{};
  struct statfs system{};
  if (::fstat(scan.top_.get(), &facts) != 0 || ::fstatfs(scan.top_.get(), &system) != 0)
    return os_failure("reading " + folder);
  scan.device_ = facts.st_dev;
  scan.files_max_ = files_max;
  scan.recent_since_ns_ = file_clock_ns() - write_time_max.count() * second_ns;
  // Writeback protects each mapped page, so that the next write to it faults.
  scan.stamps_mapped_writes_ = std::ranges::contains(write_protecting_file_systems,
                                                     static_cast<std::uint32_t>(system.f_type)) &&
                               ::syncfs(scan.top_.get()) == 0;
  return scan;
}

FileStatus FolderScan::status_of(const struct stat& facts) const {
  const bool is_device = S_ISCHR(facts.st_mode) || S_ISBLK(facts.st_mode);
  // Each subvolume of btrfs numbers its inodes anew.
  return {.inode = facts.st_ino ^ ((facts.st_dev ^ device_) << 40),
          .size = is_device ? facts.st_rdev : static_cast<std::uint64_t>(facts.st_size),
          .ctime_ns = nanoseconds_of(facts.st_ctim),
          .mtime_s = facts.st_mtim.tv_sec,
          .mtime_ns = static_cast<std::uint32_t>(facts.st_mtim.tv_nsec),
          .mode = facts.st_mode,
          .user = facts.st_uid,
          .group = facts.st_gid,
          .links = static_cast<std::uint32_t>(facts.st_nlink)};
}

Result<bool> FolderScan::update(const KeepGoing& keep_going) {
  while (true) {
    const std::int64_t left_ns = settled_at_ns_ - file_clock_ns();
    if (left_ns <= 0 || left_ns > 2 * coarsest_timestamp_ns) break;
    TRY(keep_going());
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  totals_ = {};
  files_ = 0;
  has_changes_ = false;
  settled_at_ns_ = 0;
  TRY(visit_file(top_.get(), root_));
  if (root_.status.links == 0) return fail(ErrorCode::not_found, "its folder is gone");
  TRY(visit_folder(root_, keep_going));
  is_first_ = false;
  return has_changes_;
}

Result<> FolderScan::visit_file(int folder, ScannedFile& file) {
  const std::int64_t before_ns = file_clock_ns();
  struct stat facts{};
  if (::fstatat(folder, file.name.c_str(), &facts, AT_SYMLINK_NOFOLLOW) != 0)
    return os_failure("reading " + file.name);
  const FileStatus status = status_of(facts);
  if (file.is_stale || status != file.status) {
    has_changes_ = file.is_stale = true;
    file.status = status;
    file.has_changed = !is_first_;
    file.is_recent = !is_first_ || status.ctime_ns >= recent_since_ns_;
    TRY(read_details(folder, file));
    // A second change in the same tick would leave the same ctime. One far ahead is of a wrong
    // clock.
    const std::int64_t settled_ns =
        status.ctime_ns + (facts.st_ctim.tv_nsec == 0 ? coarsest_timestamp_ns : 1);
    file.is_stale = before_ns < settled_ns && status.ctime_ns < file_clock_ns() + second_ns;
    if (file.is_stale) settled_at_ns_ = std::max(settled_at_ns_, settled_ns);
    file.is_sealed = S_ISREG(status.mode) && !file.is_stale &&
                     ((stamps_mapped_writes_ && !file.is_recent) ||
                      !may_have_writer(folder, file.name, facts.st_ino));
  }
  const std::uint64_t names = S_ISDIR(status.mode) ? 1 : std::max(status.links, 1U);
  totals_.used_bytes += static_cast<std::uint64_t>(facts.st_blocks) * S_BLKSIZE / names;
  if (file.details && !file.details->attributes.empty()) ++totals_.with_attributes;
  return {};
}

Result<> FolderScan::visit_folder(ScannedFile& folder, const KeepGoing& keep_going) {
  CHECK(folder.details != nullptr);
  ScannedFile::Details& details = *folder.details;
  const auto skip_if_gone = [&](ScannedFile& child, Result<> visited) -> Result<> {
    if (visited || visited.error() != ErrorCode::not_found) return visited;
    child.status = {};
    has_changes_ = folder.is_stale = true;
    return {};
  };
  Descriptor opened = TRY(open_directory(details));
  if (!details.is_listed) TRY(list_children(opened.get(), details, files_max_));
  files_ += details.children.size();
  if (files_ > files_max_)
    return fail(ErrorCode::exhausted, std::format("it has more than {} files", files_max_));
  for (ScannedFile& child : details.children) {
    TRY(keep_going());
    TRY(skip_if_gone(child, visit_file(opened.get(), child)));
  }
  opened.reset();  // PATH_MAX bounds the depth, but allows more levels than descriptors
  for (ScannedFile& child : details.children) {
    if (S_ISDIR(child.status.mode)) TRY(skip_if_gone(child, visit_folder(child, keep_going)));
  }
  std::erase_if(details.children, [](const ScannedFile& child) { return child.status.mode == 0; });
  return {};
}

Result<Descriptor> FolderScan::open_directory(const ScannedFile::Details& folder) const {
  const open_how how{.flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC,
                     .mode = 0,
                     .resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS};
  Descriptor opened(linux_os::openat2(top_.get(), folder.path.c_str(), how));
  if (!opened && errno != ELOOP && errno != ENOTDIR && errno != EXDEV)
    return os_failure(std::format("opening {:.200}", folder.path));
  struct stat facts{};
  if (opened && ::fstat(opened.get(), &facts) != 0) return os_failure("reading " + folder.path);
  if (!opened || status_of(facts).inode != folder.inode)
    return fail(ErrorCode::not_found, folder.path + " was replaced");
  return opened;
}

Result<Descriptor> FolderScan::open_regular(const ScannedFile& file) const {
  CHECK(file.parent != nullptr);
  const Descriptor folder = TRY(open_directory(*file.parent));
  const Descriptor found(
      ::openat(folder.get(), file.name.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
  struct stat facts{};
  if (!found || ::fstat(found.get(), &facts) != 0) return os_failure("opening " + file.name);
  if (!S_ISREG(facts.st_mode)) return fail(ErrorCode::not_found, file.name + " was replaced");
  return open_file(std::format("/proc/self/fd/{}", found.get()), O_RDONLY);
}

bool FolderScan::is_unchanged(const ScannedFile& file, const Descriptor& opened) const {
  struct stat facts{};
  return ::fstat(opened.get(), &facts) == 0 && status_of(facts) == file.status;
}

Result<> FolderScan::for_each_regular(
    const std::function<Result<>(const ScannedFile&)>& visit) const {
  return visit_regular_below(root_, visit);
}

}  // namespace tripod::boards
