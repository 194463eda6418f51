#include "platform/boards/system/mounts.h"

#include <fcntl.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <span>

#include "platform/base/text.h"
#include "platform/boards/system/files.h"
#include "platform/boards/update/boot_settings.h"
#include "platform/linux/files/tree_folder.h"

namespace tripod::boards {
namespace {

constexpr unsigned long guarded = MS_NOSUID | MS_NODEV | MS_NOEXEC;

struct KernelMount {
  const char* type;
  const char* point;
  unsigned long flags;
  const char* options;
  bool needed;
};

constexpr KernelMount kernel_mounts[] = {
    {"devtmpfs", "/dev", MS_NOSUID | MS_NOEXEC, "mode=0755", true},
    {"proc", "/proc", guarded, "", true},
    {"sysfs", "/sys", guarded, "", true},
    {"tmpfs", "/run", MS_NOSUID | MS_NODEV | MS_NOEXEC, "mode=0755,size=4m", true},
    {"tmpfs", "/tmp", MS_NOSUID | MS_NODEV | MS_NOEXEC, "mode=1777,size=32m", true},
    {"cgroup2", "/sys/fs/cgroup", guarded, "", false},
    {"pstore", "/sys/fs/pstore", guarded, "", false},
};

constexpr KernelMount container_mounts[] = {
    {"devpts", "/dev/pts", MS_NOSUID | MS_NOEXEC, "mode=0620,ptmxmode=0666", true},
    {"tmpfs", "/dev/shm", MS_NOSUID | MS_NODEV, "mode=1777,size=10%", true},
    {"mqueue", "/dev/mqueue", guarded, "", true},
    {"tmpfs", "/run", MS_REMOUNT | guarded, "size=10%", true},
    {"", "/", MS_SHARED | MS_REC, "", true},
};

constexpr std::size_t table_bytes_max = 4 << 20;

/// The kernel writes blanks and backslashes in a path as "\040".
std::string unescape(std::string_view text) {
  std::string out;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] != '\\') {
      out += text[at];
      continue;
    }
    std::string_view digits = text.substr(at + 1, 3);
    out += static_cast<char>(take_number<unsigned>(digits, 8).value_or('?'));
    at += 3;
  }
  return out;
}

Result<> mount_all(std::span<const KernelMount> mounts) {
  for (const KernelMount& each : mounts) {
    if (std::string_view(each.point).starts_with("/sys/")) {
      if (::access(each.point, F_OK) != 0) continue;  // sysfs makes them when the kernel has them
    } else if (auto made = make_folders(each.point, 0755); !made) {
      return made;
    }
    if (::mount(each.type, each.point, each.type, each.flags, each.options) == 0) continue;
    if (errno != EBUSY && each.needed) return os_failure(std::format("mounting {}", each.point));
  }
  return {};
}

}  // namespace

Result<> enter_mounted_root() {
  constexpr const char* point = "/tmp";  // any folder: the mount moves away at once
  if (::mount("/", point, nullptr, MS_BIND, nullptr) != 0 || ::chdir(point) != 0 ||
      ::mount(".", "/", nullptr, MS_MOVE, nullptr) != 0 || ::chroot(".") != 0) {
    return os_failure("mounting the root");
  }
  return {};
}

Result<> mount_kernel_file_systems() {
  return mount_all(kernel_mounts);
}

Result<> mount_for_containers() {
  return mount_all(container_mounts);
}

Result<> mount(const Mount& mount) {
  TRY(make_folders(mount.point, 0755));
  // Without lazytime, the new mtime of a file that is overwritten costs a commit of the journal.
  unsigned long flags = guarded | MS_NOATIME | MS_LAZYTIME | (mount.read_only ? MS_RDONLY : 0UL);
  if (::mount(mount.device.c_str(), mount.point.c_str(), mount.type.c_str(), flags,
              mount.options.c_str()) != 0) {
    return os_failure(std::format("mounting {} on {}", mount.device, mount.point));
  }
  return {};
}

Result<> bind_folder(const std::string& folder, const std::string& point) {
  TRY(make_folders(point, 0755));
  if (::mount(folder.c_str(), point.c_str(), nullptr, MS_BIND, nullptr) != 0) {
    return os_failure(std::format("mounting {} on {}", folder, point));
  }
  return {};
}

Result<> allow_programs(const std::string& point) {
  constexpr unsigned long flags = MS_REMOUNT | MS_BIND | MS_NOSUID | MS_NODEV | MS_NOATIME;
  if (::mount(nullptr, point.c_str(), nullptr, flags, nullptr) != 0) {
    return os_failure(std::format("allowing programs in {}", point));
  }
  return {};
}

std::vector<std::string> mounts_below(std::string_view table, const std::string& folder,
                                      const std::string& kept) {
  std::vector<std::string> points;
  for (const std::string_view line : split(table, '\n')) {
    const auto fields = split(line, ' ');
    if (fields.size() < 2) continue;
    std::string point = unescape(fields[1]);
    if (point.starts_with(folder + "/") && point != kept) points.push_back(std::move(point));
  }
  std::ranges::reverse(points);
  return points;
}

std::vector<std::string> mounts_of_device(std::string_view table, std::string_view device) {
  std::vector<std::string> points;
  for (const std::string_view line : split(table, '\n')) {
    const auto fields = split(line, ' ');
    if (fields.size() >= 2 && fields[0] == device) points.push_back(unescape(fields[1]));
  }
  std::ranges::reverse(points);
  return points;
}

std::vector<os::RemoteMount> remote_mounts_in(std::string_view table) {
  constexpr std::string_view remote_types[] = {"9p",      "afs", "ceph", "cifs", "fuse",
                                               "fuseblk", "nfs", "nfs4", "smb3", "virtiofs"};
  std::vector<os::RemoteMount> mounts;
  for (const std::string_view line : split(table, '\n')) {
    const auto fields = split(line, ' ');
    const auto separator = std::ranges::find(fields, "-");
    if (separator - fields.begin() < 6 || fields.end() - separator < 2) continue;
    const std::string_view type = separator[1];
    if (std::ranges::contains(remote_types, type.substr(0, type.find('.'))))
      mounts.push_back({unescape(fields[4]), unescape(type), std::string(fields[2])});
  }
  return mounts;
}

std::vector<os::RemoteMount> remote_mounts() {
  return remote_mounts_in(read_text("/proc/self/mountinfo", table_bytes_max).value_or(""));
}

std::string mount_table() {
  return read_text("/proc/self/mounts", table_bytes_max).value_or("");
}

void unmount_below(const std::string& folder, const std::string& kept) {
  for (const std::string& point : mounts_below(mount_table(), folder, kept)) {
    ::umount2(point.c_str(), MNT_FORCE | MNT_DETACH | UMOUNT_NOFOLLOW);
  }
}

Result<> unmount(const std::string& point) {
  if (::umount(point.c_str()) != 0) return os_failure(std::format("unmounting {}", point));
  return {};
}

Result<> make_read_only(const std::string& point) {
  if (::mount(nullptr, point.c_str(), nullptr, MS_REMOUNT | MS_RDONLY, nullptr) != 0) {
    return os_failure(std::format("making {} read-only", point));
  }
  // FAT has handed its blocks to the disk by now, but has not flushed the disk's cache.
  const auto root = TRY(open_file(point, O_RDONLY | O_DIRECTORY));
  if (::fsync(root.get()) != 0) return os_failure(std::format("syncing {}", point));
  return {};
}

Result<> make_writable(const std::string& point) {
  if (::mount(nullptr, point.c_str(), nullptr, MS_REMOUNT, nullptr) != 0) {
    return os_failure(std::format("making {} writable", point));
  }
  return {};
}

Result<> remove_contents(const std::string& folder) {
  for (const std::string& name : TRY(os::empty_if_missing(names_in(folder)))) {
    TRY(linux_os::remove_tree(AT_FDCWD, std::format("{}/{}", folder, name)));
  }
  ::sync();
  return {};
}

std::vector<std::string> load_modules(const std::string& folder) {
  std::vector<std::string> problems;
  const Bytes command_line = read_text("/proc/cmdline").value_or("");
  const os::Listing names = os::empty_if_missing(names_in(folder));
  if (!names) return {names.error().message};
  for (const std::string& name : *names) {
    if (!name.ends_with(".ko")) continue;
    const std::size_t begin = name.find('-') + 1;
    const std::string parameters =
        module_parameters_in(command_line, name.substr(begin, name.rfind('.') - begin));
    auto file = open_file(std::format("{}/{}", folder, name), O_RDONLY);
    if (!file) {
      problems.push_back(file.error().message);
      continue;
    }
    if (::syscall(SYS_finit_module, file->get(), parameters.c_str(), 0) != 0 && errno != EEXIST &&
        errno != ENODEV) {
      problems.push_back(std::format("module {}: {}", name, strerror(errno)));
    }
  }
  return problems;
}

}  // namespace tripod::boards
