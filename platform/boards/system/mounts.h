#pragma once
// File systems of a board without an init system. Calls block; for process 1.

#include <string>
#include <vector>

#include "platform/base/result.h"
#include "platform/os/pod_ground.h"

namespace tripod::boards {

/// The initramfs is the root of all mounts, and pivot_root(2) cannot leave that one, as container
/// runtimes must. This mounts the same files over it and moves there. Call it first of all: what
/// was mounted before is hidden afterwards.
Result<> enter_mounted_root();

/// /dev, /proc, /sys, /run, /tmp and, where the kernel has them, /sys/fs/cgroup and /sys/fs/pstore.
/// Mounted ones are left alone. Fails when one of the first five cannot be.
Result<> mount_kernel_file_systems();
/// What containers need beside those: /dev/pts, /dev/shm, /dev/mqueue, more room in /run, and
/// mounts that propagate, as they do under systemd.
Result<> mount_for_containers();

struct Mount {
  std::string device;
  std::string point;
  std::string type;
  bool read_only = false;
  std::string options;  // of the file system
};

/// Makes the mount point, too.
Result<> mount(const Mount& mount);
/// `folder` is seen at `point`, too. Makes the mount point.
Result<> bind_folder(const std::string& folder, const std::string& point);
/// Takes noexec from what mount() has mounted.
Result<> allow_programs(const std::string& point);
Result<> unmount(const std::string& point);
/// Unmounts what mounts_below() names. It does not wait for a file server that is gone.
void unmount_below(const std::string& folder, const std::string& kept);
/// The text of /proc/self/mounts.
std::string mount_table();
/// The mount points in `table` below `folder` but for `kept`, the latest first. Pure.
std::vector<std::string> mounts_below(std::string_view table, const std::string& folder,
                                      const std::string& kept);
/// The mount points in `table` of the file system on `device`, bind mounts included, the latest
/// first. Pure.
std::vector<std::string> mounts_of_device(std::string_view table, std::string_view device);
/// Of NFS, SMB, FUSE and the like. `table` has the form of /proc/self/mountinfo. Pure.
std::vector<os::RemoteMount> remote_mounts_in(std::string_view table);
std::vector<os::RemoteMount> remote_mounts();
/// For what could not be unmounted: no more writes, and what was written is on the disk.
Result<> make_read_only(const std::string& point);

Result<> make_writable(const std::string& point);
/// Everything in a folder, but not the folder itself. What is mounted below is unmounted, not
/// emptied.
Result<> remove_contents(const std::string& folder);

/// Loads /modules/NNN-name.ko, sorted by name, which is the order they need one another in. One
/// that is loaded or built in already, or finds no hardware, is no error; what fails is named in
/// the answer, and the others are loaded. They get their parameters from the kernel's command line.
std::vector<std::string> load_modules(const std::string& folder);

}  // namespace tripod::boards
