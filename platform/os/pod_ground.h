#pragma once
// What the machine gives to the containers of one pod together: a place in the network, memory as a
// disk, files, a share of the machine. Calls block; they are for a lane.

#include <cstdint>
#include <string>
#include <vector>

#include "platform/base/bytes.h"
#include "platform/base/result.h"

namespace tripod::os {

/// Namespaces that outlive their processes: `folder`/net, /ipc and /uts hold them, and `folder`/shm
/// is memory that the containers share.
struct PodPlace {
  std::string folder;
  std::string hostname;
  bool own_network = true;  // with nothing but loopback yet; else the machine's, and its name
  bool own_ipc = true;      // else the machine's
};

struct FileOwner {
  std::uint32_t user = 0;
  std::uint32_t group = 0;
};

/// What a control group has used.
struct GroupUse {
  std::uint64_t cpu_ns = 0;
  std::uint64_t memory_bytes = 0;      // without files that may be dropped at once
  std::uint64_t memory_max_bytes = 0;  // 0: no limit
  std::uint64_t out_of_memory_kills = 0;
};

/// What a control group may take. 0: no limit of its own.
struct GroupLimits {
  std::uint64_t cpu_shares = 0;  // 1024 is a processor's worth, where others want it, too
  std::uint64_t memory_bytes = 0;
  std::uint64_t processes = 0;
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
  std::uint64_t threads_max = 0;
  bool one_group_tree = false;          // control groups of the second version
  int out_of_memory_score_min = -1000;  // that this program may give to others
};

struct DiskFacts {
  std::uint64_t total_bytes = 0;
  std::uint64_t free_bytes = 0;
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

class PodGround {
 public:
  virtual ~PodGround() = default;

  virtual Result<> make_place(const PodPlace& place) = 0;
  /// No error when there is none.
  virtual Result<> remove_place(const std::string& folder) = 0;

  /// With its parents; an existing one gets the mode and the owner.
  virtual Result<> make_folder(const std::string& path, unsigned mode, FileOwner owner) = 0;
  /// Memory as a disk, on a folder that is there. Stays as it is if it is there already. 0: half of
  /// the machine's.
  virtual Result<> mount_memory(const std::string& path, std::uint64_t bytes_max) = 0;
  /// Makes a part of a folder seen at `point`: "conf/app.ini". It is made, as a folder, if it is
  /// not there. Fails with `invalid` on one that leads out of the folder, by links or by "..". What
  /// was at `point` goes.
  virtual Result<> bind_part(const std::string& folder, const std::string& part,
                             const std::string& point) = 0;
  /// Not synced: for what is made anew after a power cut. The old file or the new one, never half.
  virtual Result<> write_file(const std::string& path, BytesView content, unsigned mode,
                              FileOwner owner) = 0;
  virtual Result<> link(const std::string& target, const std::string& path) = 0;
  /// Sorted; none when there is no such folder.
  virtual std::vector<std::string> names_in(const std::string& folder) = 0;
  /// What is mounted there or below is unmounted, not emptied. No error when nothing is there.
  virtual Result<> remove_tree(const std::string& path) = 0;
  /// A file inside a container's root, wherever its links lead there.
  virtual Result<Bytes> read_inside(const std::string& root, const std::string& path,
                                    std::size_t bytes_max) = 0;
  virtual Result<FilePiece> read_piece(const std::string& path, std::uint64_t offset,
                                       std::size_t bytes_max) = 0;
  /// "directory", "file", "socket", "character", "block", or empty when nothing is there.
  virtual std::string kind_of(const std::string& path) = 0;

  /// Makes the group, and those above it, if need be.
  virtual Result<> bound_group(const std::string& group, const GroupLimits& limits) = 0;
  /// `group`: "/kubepods/burstable/pod1", below the root of control groups.
  virtual Result<GroupUse> group_use(const std::string& group) = 0;
  virtual Result<> remove_group(const std::string& group) = 0;

  virtual MachineFacts machine() = 0;
  /// All but terminals.
  virtual std::vector<DeviceFile> devices() = 0;
  /// By a folder and all below, on its file system.
  virtual std::uint64_t used_bytes(const std::string& folder) = 0;
  /// Of the file system that holds the path. Zeros: unknown.
  virtual DiskFacts disk(const std::string& path) = 0;
};

}  // namespace tripod::os
