#include "platform/boards/replication/file_system.h"

#include <fcntl.h>
#include <linux/ext4.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <format>

#include "platform/base/text.h"
#include "platform/boards/containers/volume_clone.h"
#include "platform/boards/disk/little_endian.h"
#include "platform/boards/replication/copy_file.h"
#include "platform/boards/system/command.h"
#include "platform/boards/system/files.h"
#include "platform/boards/system/mounts.h"

namespace tripod::boards::replication {
namespace {

constexpr std::chrono::hours whole_volume_timeout{24};
constexpr int errors_left_uncorrected = 4;  // a bit of e2fsck's exit code
constexpr int repair_passes_max = 3;
constexpr std::size_t report_bytes_max = 8192;

/// As the superblock has it. A mounted file system counts on from there.
Result<std::uint32_t> stored_error_count(const Layout& layout) {
  constexpr std::uint64_t error_count_offset = 1024 + 0x194;
  const auto device = TRY(open_file(layout.device(), O_RDONLY));
  return read_le<std::uint32_t>(TRY(read_at(device.get(), error_count_offset, 4)), 0);
}

/// `corrupt` if e2fsck has left errors, and not if it could not run or was killed.
std::unexpected<Error> e2fsck_failure(const CommandOutcome& outcome, std::string message) {
  const bool has_errors =
      outcome.exit_code > 0 && ((outcome.exit_code & errors_left_uncorrected) != 0 ||
                                outcome.output.contains("does not describe a valid"));
  return fail(has_errors ? ErrorCode::corrupt : ErrorCode::io, std::move(message));
}

/// Rounded up, as df does.
int percent_of(std::uint64_t used, std::uint64_t free) {
  return used + free == 0 ? 0 : static_cast<int>((100 * used + used + free - 1) / (used + free));
}

/// It replays the journal, and checks more only after the kernel has seen an error.
Result<> preen(const Layout& layout) {
  CommandOutcome outcome;
  // A run that has repaired something fails, too.
  for (int runs = 0; runs < 2 && !outcome.succeeded; ++runs)
    outcome = run_to_completion({e2fsck, "-p", layout.device()}, whole_volume_timeout);
  if (outcome.succeeded) return {};
  return e2fsck_failure(outcome, "e2fsck -p: " + outcome.output);
}

/// Pods see only the folder `data`. Returns how many files and folders had lost their names.
Result<std::size_t> show_lost_files(const Layout& layout) {
  const std::string data = layout.mount_point() + "/data";
  if (::mkdir(data.c_str(), 0777) == 0 && ::chmod(data.c_str(), 0777) != 0)
    return os_failure("setting the mode of " + data);
  const std::string lost = layout.mount_point() + "/lost+found";
  const std::size_t count = TRY(os::empty_if_missing(names_in(lost))).size();
  if (count == 0) return count;
  // The whole folder moves, and replaces nothing: a pod may have put a link at that name.
  for (int number = 1;; ++number) {
    const std::string shown = std::format("{}/lost+found-{}", data, number);
    if (::chmod(lost.c_str(), 0777) == 0 &&
        ::renameat2(AT_FDCWD, lost.c_str(), AT_FDCWD, shown.c_str(), RENAME_NOREPLACE) == 0)
      break;
    if (errno != EEXIST) return os_failure("moving lost+found");
  }
  if (::mkdir(lost.c_str(), 0700) != 0) return os_failure("making " + lost);
  return count;
}

/// The call takes effect at once, and then waits for a write to the journal. So a child makes it.
Result<> shut_down_ext4(const std::string& point) {
  const auto root = TRY(open_file(point, O_RDONLY | O_DIRECTORY));
  const pid_t child = ::fork();
  if (child < 0) return os_failure("shutting down " + point);
  if (child == 0) {
    std::uint32_t how = EXT4_GOING_FLAGS_NOLOGFLUSH;
    ::dup2(root.get(), STDIN_FILENO);
    ::close_range(1, ~0U, 0);  // the job's lock and output
    ::_exit(::ioctl(STDIN_FILENO, EXT4_IOC_SHUTDOWN, &how));
  }
  const auto is_down = [&] {
    return ::fgetxattr(root.get(), "user.none", nullptr, 0) < 0 && errno == EIO;
  };
  if (poll_until(std::chrono::seconds(10), is_down)) return {};
  return fail(ErrorCode::timeout, point + " does not shut down");
}

/// The comparison has a mount of its own, so that it reads the disk and not the page cache.
Result<> fill_from(const Layout& layout, const std::string& source) {
  for (const auto step : {copy_unchanged, compare_trees}) {
    TRY(mount_file_system(layout));
    const Result<> done = step(source, layout.mount_point() + "/data");
    TRY(unmount_file_system(layout));
    // `no_space` would mean the board's disk.
    if (!done && done.error() == ErrorCode::no_space)
      return fail(ErrorCode::too_large, "the files do not fit into a volume of that size");
    TRY(done);
  }
  return {};
}

}  // namespace

bool is_mounted(const Layout& layout) {
  struct stat point{};
  struct stat above{};
  if (::stat(layout.mount_point().c_str(), &point) != 0) return errno != ENOENT;
  return ::stat(layout.run_path("").c_str(), &above) == 0 && point.st_dev != above.st_dev;
}

void observe_file_system(const Layout& layout, os::ReplicaState& state) {
  state.mounted = is_mounted(layout);
  if (!state.mounted) return;
  const auto errors =
      read_text(std::format("/sys/fs/ext4/drbd{}/errors_count", layout.marker("minor")), 64);
  state.file_system_stopped = to_number<std::int64_t>(trim(errors.value_or(""))).value_or(0) >
                              layout.number("errors-at-mount");
  struct statvfs usage{};
  if (::statvfs(layout.mount_point().c_str(), &usage) != 0) return;
  const std::uint64_t used_blocks = usage.f_blocks - usage.f_bfree;
  state.used_bytes = used_blocks * usage.f_frsize;
  state.used_percent = std::max(percent_of(used_blocks, usage.f_bavail),
                                percent_of(usage.f_files - usage.f_ffree, usage.f_ffree));
}

std::uint64_t device_bytes(const Layout& layout) {
  const auto sectors = read_text(std::format("/sys/block/drbd{}/size", layout.marker("minor")), 64);
  return to_number<std::uint64_t>(trim(sectors.value_or(""))).value_or(0) * 512;
}

std::vector<std::string> format_command(const std::string& device, bool is_zeros) {
  // Either way the kernel has nothing to initialize later, so an idle volume is never written to.
  return {mke2fs,
          "-qF",
          "-text4",
          "-b4096",
          "-I256",
          "-m0",
          "-Ometadata_csum",
          is_zeros ? "-Enodiscard,assume_storage_prezeroed=1" : "-Enodiscard,lazy_itable_init=0",
          device};
}

Result<> format_file_system(const Layout& layout, const std::string& source) {
  // Users get a folder below the root: lost+found makes databases refuse a new volume.
  const std::string data = layout.run_path("contents/data");
  TRY(make_folders(data, 0755));
  if (::chmod(data.c_str(), 0777) != 0) return os_failure("setting the mode of " + data);
  if (is_mounted(layout)) TRY(unmount_file_system(layout));  // by a job that was killed
  const bool is_zeros =
      open_file(layout.folder() + "/format-began", O_WRONLY | O_CREAT | O_EXCL).has_value();
  TRY(flush(layout.folder()));
  std::vector<std::string> command = format_command(layout.device(), is_zeros);
  if (source.empty()) command.insert(command.end() - 1, {"-d", layout.run_path("contents")});
  TRY(run_tool(std::move(command), whole_volume_timeout));
  if (!source.empty()) TRY(fill_from(layout, source));
  return layout.set_marker("formatted", "yes");
}

Result<> mount_file_system(const Layout& layout) {
  if (is_mounted(layout)) return {};
  TRY(preen(layout));
  const std::uint32_t errors = TRY(stored_error_count(layout));
  TRY(layout.set_marker("errors-at-mount", std::to_string(errors)));
  layout.remove_marker("file-system-bytes");
  TRY(make_folders(layout.mount_point(), 0700));
  // Every write is synchronous below, and DRBD can lose a flush (README.md).
  if (::mount(layout.device().c_str(), layout.mount_point().c_str(), "ext4", MS_NOATIME | MS_NODEV,
              "errors=remount-ro,nobarrier") != 0)
    return os_failure("mounting " + layout.device());
  return {};
}

Result<std::string> repair_file_system(const Layout& layout) {
  std::string report;
  for (int pass = 1;; ++pass) {
    const CommandOutcome outcome =
        run_to_completion({e2fsck, "-fy", layout.device()}, whole_volume_timeout);
    if (pass == 1 || !outcome.succeeded) report += outcome.output + "\n";
    report.resize(std::min(report.size(), report_bytes_max));
    if (outcome.succeeded) break;
    if (pass == repair_passes_max) return e2fsck_failure(outcome, "e2fsck -fy: " + report);
  }
  TRY(mount_file_system(layout));
  const Result<std::size_t> lost = show_lost_files(layout);
  TRY(unmount_file_system(layout));
  if (!lost) return std::unexpected(lost.error());
  if (*lost == 0) return report;
  return std::format(
      "{}{} files or folders have lost their names; see lost+found-* in the volume\n", report,
      *lost);
}

Result<> unmount_file_system(const Layout& layout) {
  const std::string point = layout.mount_point();
  if (is_mounted(layout)) {
    if (const auto root = open_file(point, O_RDONLY)) ::syncfs(root->get());
    if (::umount2(point.c_str(), MNT_DETACH) != 0) return os_failure("unmounting " + point);
  }
  // Bind mounts below the folders of pods keep the device open, and the kubelet may not be running.
  for (const std::string& bound : mounts_of_device(mount_table(), layout.device()))
    if (::umount2(bound.c_str(), MNT_DETACH | UMOUNT_NOFOLLOW) == 0) ::rmdir(bound.c_str());
  // This unmounts it in other namespaces, such as that of a pod which mounts the host's root.
  if (::rmdir(point.c_str()) != 0 && errno != ENOENT) return os_failure("removing " + point);
  return {};
}

Result<> grow_file_system(const Layout& layout) {
  const std::uint64_t bytes = device_bytes(layout);
  std::uint64_t blocks = bytes / 4096;
  const auto root = TRY(open_file(layout.mount_point(), O_RDONLY | O_DIRECTORY));
  if (::ioctl(root.get(), EXT4_IOC_RESIZE_FS, &blocks) != 0)
    return os_failure("growing the file system");
  return layout.set_marker("file-system-bytes", std::to_string(bytes));
}

Result<> revoke_file_system(const Layout& layout) {
  if (is_mounted(layout)) TRY(shut_down_ext4(layout.mount_point()));
  const std::vector<std::string> users =
      TRY(os::empty_if_missing(names_in(layout.run_path("users"))));
  for (const std::string& name : TRY(names_in("/proc"))) {
    const auto pid = to_number<pid_t>(name);
    if (!pid) continue;
    const Bytes groups = read_text(std::format("/proc/{}/cgroup", name)).value_or("");
    if (std::ranges::none_of(users, [&](const std::string& user) { return groups.contains(user); }))
      continue;
    if (::kill(*pid, SIGKILL) != 0 && errno != ESRCH) return os_failure("killing process " + name);
  }
  return {};
}

}  // namespace tripod::boards::replication
