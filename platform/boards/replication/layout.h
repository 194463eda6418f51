#pragma once
// The files and devices of one volume on this machine. Markers say how far it is set up; they
// outlive the server, and go with a reboot as the devices do. They are symbolic links in memory,
// which can be read without a file descriptor: a marker that seems to be missing is missing.

#include <chrono>
#include <string>
#include <vector>

#include "platform/base/result.h"

namespace tripod::boards::replication {

/// DRBD's fixed size of external metadata. The data follow in the same file.
inline constexpr std::int64_t metadata_bytes = 128 << 20;

/// What copies may still take of a disk. With less than 15 % free, the kubelet deletes images and
/// then evicts pods.
constexpr std::uint64_t room_for_copies(std::uint64_t total_bytes, std::uint64_t free_bytes) {
  const std::uint64_t kept_bytes = total_bytes / 100 * 15;
  return free_bytes > kept_bytes ? free_bytes - kept_bytes : 0;
}

struct Layout {
  std::string disk_root;
  std::string run_root;
  std::string volume;

  std::string folder() const { return disk_root + "/" + volume; }
  std::string orphans() const { return disk_root + "-orphans"; }
  std::string file(std::int64_t copy) const {
    return folder() + "/" + std::to_string(copy) + ".img";
  }
  std::string run_path(const std::string& name) const {
    return run_root + "/" + volume + "/" + name;
  }
  std::string mount_point() const { return run_path("mount"); }
  /// Of the device mapper.
  std::string layer_name(const std::string& layer) const { return volume + "-" + layer; }
  /// "/dev/dm-3", which needs no udev; empty: there is no such layer.
  Result<std::string> find_layer(const std::string& layer) const;
  /// The same, for calls that fail without a node. It is also empty after an error.
  std::string layer_node(const std::string& layer) const;
  std::string device() const { return "/dev/drbd" + marker("minor"); }

  /// Empty or 0: there is none.
  std::string marker(const std::string& name) const;
  std::int64_t number(const std::string& name) const;
  Result<> set_marker(const std::string& name, const std::string& value) const;
  void remove_marker(const std::string& name) const;
};

/// The target of a symbolic link; empty: there is none.
std::string read_link(const std::string& path);
Result<> replace_link(const std::string& path, const std::string& value);

inline constexpr const char* drbdsetup = "/lib/drbd/drbdsetup-84";
inline constexpr const char* drbdmeta = "/sbin/drbdmeta";
inline constexpr const char* dmsetup = "/sbin/dmsetup";
inline constexpr const char* mke2fs = "/sbin/mke2fs";
inline constexpr const char* e2fsck = "/sbin/e2fsck";

/// Blocks until the program has ended, and fails with its output.
Result<> run_tool(std::vector<std::string> command,
                  std::chrono::seconds timeout = std::chrono::seconds(60));

}  // namespace tripod::boards::replication
