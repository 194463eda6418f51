#pragma once
// What the machine gives to the containers of one pod together: a place in the network, memory as a
// disk, files, a share of the machine. Calls block; they are for a lane. Calls that enter a
// volume may block for ever: they are for volume_helper.h, or need without_mounts().

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "platform/base/bytes.h"
#include "platform/base/result.h"
#include "platform/base/time.h"
#include "platform/os/listing.h"

namespace tripod::os {

/// Namespaces that outlive their processes: `folder`/net, /ipc and /uts hold them, and `folder`/shm
/// is memory that the containers share.
struct PodPlace {
  static constexpr std::uint32_t users = 65'536;

  std::string folder;
  std::string hostname;
  bool own_network = true;  // with nothing but loopback yet; else the machine's, and its name
  bool own_ipc = true;      // else the machine's
  /// Not 0: `folder`/user is a user namespace that owns the others. Its users and groups are the
  /// machine's from this one on.
  std::uint32_t first_user = 0;
};

/// What is mounted.
struct FileSystem {
  std::string type;    // "nfs"
  std::string source;  // "server:/path"
  std::vector<std::string> options;
};

struct FileOwner {
  std::uint32_t user = 0;
  std::uint32_t group = 0;
};

/// For how long tasks waited for a resource (the kernel's Documentation/accounting/psi.rst).
struct PressureStall {
  struct Line {
    double avg10 = 0;  // percent of the last 10 s
    double avg60 = 0;
    double avg300 = 0;
    std::uint64_t total_us = 0;
  };
  Line some;  // at least one task
  Line full;  // all of them
};

/// What a control group has used.
struct GroupUse {
  std::uint64_t cpu_ns = 0;
  std::uint64_t memory_bytes = 0;      // without files that may be dropped at once
  std::uint64_t memory_max_bytes = 0;  // 0: no limit
  std::uint64_t out_of_memory_kills = 0;
  std::uint64_t memory_with_cache_bytes = 0;
  std::uint64_t anonymous_bytes = 0;
  std::uint64_t page_faults = 0;
  std::uint64_t major_page_faults = 0;
  std::uint64_t processes = 0;  // threads count, too
  /// From and to disks. Version 1 of control groups counts only writes that a program waits for.
  std::uint64_t read_bytes = 0;
  std::uint64_t written_bytes = 0;
  std::uint64_t reads = 0;
  std::uint64_t writes = 0;
  std::uint64_t cache_bytes = 0;
  std::uint64_t swap_bytes = 0;
  std::uint64_t cpu_periods = 0;  // of its CPU quota
  std::uint64_t throttled_periods = 0;
  std::uint64_t throttled_ns = 0;
  /// Only in version 2 of control groups.
  std::optional<PressureStall> cpu_stall = {};
  std::optional<PressureStall> memory_stall = {};
  std::optional<PressureStall> io_stall = {};
};

/// What a control group may take. 0: no limit of its own.
struct GroupLimits {
  static constexpr std::int64_t cpu_period_us = 100'000;

  std::uint64_t cpu_shares = 0;  // 1024 is a processor's worth, where others want it, too
  std::uint64_t memory_bytes = 0;
  std::uint64_t processes = 0;
  std::uint64_t cpu_quota_us = 0;  // of each period
};

/// A piece of a file, and which file it is by now.
struct FilePiece {
  Bytes bytes;
  std::uint64_t size = 0;    // of the whole file
  std::uint64_t number = 0;  // another file has another one
};

/// What a node says of itself.
struct MachineFacts {
  unsigned processors = 0;
  std::uint64_t memory_bytes = 0;
  std::uint64_t memory_free_bytes = 0;  // without swapping
  std::string kernel;                   // "6.12.48"
  std::string system;                   // "Debian GNU/Linux 13 (trixie)"
  std::string architecture;             // as Go calls it: "amd64", "arm64", "arm"
  std::string machine_id;
  std::string boot_id;
  std::string program;            // the file of this program
  std::uint64_t threads_max = 0;  // the smaller of kernel.threads-max and kernel.pid_max
  bool one_group_tree = false;    // control groups of the second version
  std::uint64_t capabilities = ~std::uint64_t{0};  // that this program may give, by their numbers
  int out_of_memory_score_min = -1000;             // that this program may give to others
  std::uint64_t open_files_max = 0;                // for a container; 0: unknown
  bool root_in_memory = false;
  bool has_apparmor = false;  // the runtime applies profiles; otherwise it ignores them
};

struct DiskFacts {
  std::uint64_t total_bytes = 0;
  std::uint64_t free_bytes = 0;
  std::uint64_t total_inodes = 0;  // 0: the file system has no fixed number
  std::uint64_t free_inodes = 0;
  std::string device = {};  // "179:0", the whole disk; empty: the file system is on none
  /// Counters of that device.
  std::uint64_t writes = 0;
  std::uint64_t write_wait_ms = 0;  // of all writes together
  std::uint64_t busy_ms = 0;
  std::uint64_t used_bytes = 0;  // of the file system; without what is reserved for root
};

struct FolderUse {
  std::uint64_t bytes = 0;
  std::uint64_t inodes = 0;
};

/// Some of the regular files below a folder.
struct FileSample {
  struct File {
    std::uint64_t bytes = 0;
    WallTime changed{};  // its ctime
  };
  std::vector<File> files;
  bool has_more = false;
};

/// Counters of a pod's network interface.
struct PodTraffic {
  std::uint64_t received_bytes = 0;
  std::uint64_t receive_errors = 0;
  std::uint64_t sent_bytes = 0;
  std::uint64_t send_errors = 0;
  std::uint64_t received_packets = 0;
  std::uint64_t receive_drops = 0;
  std::uint64_t sent_packets = 0;
  std::uint64_t send_drops = 0;
};

/// A device file of the machine.
struct DeviceFile {
  std::string path;
  bool block = false;  // else of characters
  unsigned major = 0;
  unsigned minor = 0;
  unsigned mode = 0;
  FileOwner owner = {};
};

/// A mount whose files come from a server or a program (NFS, SMB, FUSE), which may not answer.
struct RemoteMount {
  std::string point;
  std::string type;    // "nfs4", "fuse.rclone"
  std::string device;  // "0:52"; all mounts of one file system have the same
};

/// A folder as it is without the mounts below it, also those that come later.
struct BareFolder {
  std::string path;                        // valid while this value lives
  std::shared_ptr<const void> mount = {};  // what keeps it valid
};

class PodGround {
 public:
  virtual ~PodGround() = default;

  virtual Result<> make_place(const PodPlace& place) = 0;
  /// No error when there is none.
  virtual Result<> remove_place(const std::string& folder) = 0;

  /// With its parents; an existing one gets the mode and the owner.
  virtual Result<> make_folder(const std::string& path, unsigned mode, FileOwner owner) = 0;
  /// Makes a folder inside a container's root, if need be. Returns its path there without links.
  virtual Result<std::string> make_folder_inside(const std::string& root,
                                                 const std::string& path) = 0;
  /// A folder that all users of containers may write, in a parent that only root may enter. Synced.
  virtual Result<> create_volume(const std::string& path) = 0;
  /// As create_volume(), with a copy of the folder `source`. Fails with `conflict` if that changes
  /// meanwhile. `path` gets all or nothing; if it has files, they are taken for that copy.
  virtual Result<> clone_volume(const std::string& source, const std::string& path) = 0;
  /// With all data in it, and its parent if that is empty then.
  virtual Result<> delete_volume(const std::string& path) = 0;
  /// Gives all files below `path` to the group, for reading and writing; their owners stay. What
  /// the file system refuses is skipped. `on_root_mismatch`: only if the top folder is not so
  /// already.
  virtual Result<> set_volume_group(const std::string& path, std::uint32_t group,
                                    bool on_root_mismatch) = 0;
  /// For a root in memory: mounts what `store` has of `path`. What neither has is made in the store
  /// if `kind` is "directory" or "file". False: the path is a part of the root itself.
  virtual Result<bool> persist_host_path(const std::string& path, const std::string& store,
                                         std::string_view kind) = 0;
  /// Memory as a disk, on a folder that is there. Stays as it is if it is there already. 0: half of
  /// the machine's.
  virtual Result<> mount_memory(const std::string& path, std::uint64_t bytes_max) = 0;
  /// Makes a part of a folder seen at `point`: "conf/app.ini". If it is not there, it is made as a
  /// folder with the mode of `folder`. Fails with `invalid` on one that leads out of the folder, by
  /// links or by "..". What was at `point` goes.
  virtual Result<> bind_part(const std::string& folder, const std::string& part,
                             const std::string& point) = 0;
  /// Makes the folder `point` if need be. Fails with `unsupported` where the kernel lacks the type.
  /// With the option "bind", the source is a folder, without what is mounted below it.
  virtual Result<> mount(const FileSystem& what, const std::string& point) = 0;
  /// Their points, from the kernel's table: no file system is asked.
  virtual std::vector<std::string> mounts_below(const std::string& folder) = 0;
  /// From the kernel's table, too. It does not block, so the loop may call it.
  virtual std::vector<RemoteMount> remote_mounts() = 0;
  /// For the lane's work on folders that a pod can mount over. Fails with `unavailable` if `folder`
  /// itself is the point of a remote mount.
  virtual Result<BareFolder> without_mounts(const std::string& folder) = 0;
  /// Makes a file or a folder seen at `point`, which is made. `users`: a user namespace's file,
  /// whose user 0 then owns what is user 0's, and so on; empty: owners are what they are.
  virtual Result<> bind(const std::string& source, const std::string& point,
                        const std::string& users) = 0;
  /// What containers mount below `path` from now on may reach the machine, as on machines with
  /// systemd.
  virtual Result<> share_mounts(const std::string& path) = 0;
  /// Not synced: for what is made anew after a power cut. The old file or the new one, never half.
  virtual Result<> write_file(const std::string& path, BytesView content, unsigned mode,
                              FileOwner owner) = 0;
  virtual Result<> link(const std::string& target, const std::string& path) = 0;
  /// Sorted. Fails with not_found when there is no such folder.
  virtual Listing names_in(const std::string& folder) = 0;
  /// What is mounted there or below is unmounted, not emptied. No error when nothing is there.
  virtual Result<> remove_tree(const std::string& path) = 0;
  /// A file inside a container's root, wherever its links lead there.
  virtual Result<Bytes> read_inside(const std::string& root, const std::string& path,
                                    std::size_t bytes_max) = 0;
  virtual Result<FilePiece> read_piece(const std::string& path, std::uint64_t offset,
                                       std::size_t bytes_max) = 0;
  /// "directory", "file", "socket", "character", "block", or empty when nothing is there.
  virtual std::string kind_of(const std::string& path) = 0;
  /// A number that changes when the file is changed or replaced. 0: nothing is there.
  virtual std::uint64_t stamp_of(const std::string& path) = 0;

  /// Makes the group, and those above it, if need be.
  virtual Result<> bound_group(const std::string& group, const GroupLimits& limits) = 0;
  /// `group`: "/kubepods/burstable/pod1", below the root of control groups.
  virtual Result<GroupUse> group_use(const std::string& group) = 0;
  /// Limits what a group writes to `device` (of DiskFacts). 0 lifts the limit.
  virtual Result<> limit_writes(const std::string& group, const std::string& device,
                                std::uint64_t bytes_per_second) = 0;
  /// With the groups below it. Kills the processes in it, and fails until they are gone.
  virtual Result<> remove_group(const std::string& group) = 0;

  virtual MachineFacts machine() = 0;
  /// As in machine(), but cheap enough to be asked every second.
  virtual std::uint64_t memory_free_bytes() = 0;
  /// Of the interface eth0 in a pod's place.
  virtual Result<PodTraffic> traffic(const std::string& place) = 0;
  /// All but terminals.
  virtual std::vector<DeviceFile> devices() = 0;
  /// Follows links. Fails with `invalid` on what is no device.
  virtual Result<DeviceFile> device_at(const std::string& path) = 0;
  /// By a folder and all below, on its file system.
  virtual FolderUse folder_use(const std::string& folder) = 0;
  /// Looks at no more than `entries_max` entries below `path` in `root`. It follows no link, enters
  /// no mount, and leaves out the files and folders whose name `is_skipped`.
  virtual FileSample sample_files(const std::string& root, const std::string& path,
                                  bool (*is_skipped)(std::string_view),
                                  std::size_t entries_max) = 0;
  /// Of the file system that holds the path. Zeros: unknown.
  virtual DiskFacts disk(const std::string& path) = 0;
};

}  // namespace tripod::os
