#pragma once
// Freezes containers for a bounded time, with the cgroup freezer of either version. Calls block.
//
// A watchdog process freezes and thaws them. It thaws at the bound, when its parent ends, and when
// the kubelet wants to stop one of them. If it is killed, its parent thaws, or else the server.

#include <memory>

#include "platform/base/time.h"
#include "platform/boards/system/files.h"

namespace tripod::boards {

/// During a pause, the run folder has this file, with a line for each frozen cgroup. The processes
/// that will thaw them hold a lock on it.
inline constexpr std::string_view frozen_record = "/frozen";
/// The file has this name afterwards.
inline constexpr std::string_view thawed_record = "/thawed";
/// A container with this file in its folder must not be frozen.
inline constexpr std::string_view stopping_marker = "/stopping";

struct FreezableContainer {
  std::string folder;
  std::string control_file;  // its cgroup.freeze or freezer.state

  bool operator==(const FreezableContainer&) const = default;
};

/// Whether a container with this /proc/PID/mountinfo can write to the volume whose folder has that
/// name, or to a part of it, or to the file system on the device of that name in /dev. Pure.
bool mounts_for_writing(std::string_view mountinfo, std::string_view folder_name);
/// Containers that are being stopped may still write, but must not be frozen.
enum class Stopping : std::uint8_t { omitted, included };
/// The running containers that mount one of those local volumes or devices for writing.
Result<std::vector<FreezableContainer>> containers_writing_to(
    const std::string& run_folder, const std::vector<std::string>& paths,
    Stopping stopping = Stopping::omitted);
/// Ends a pause whose processes were killed.
void thaw_abandoned(const std::string& run_folder);

class ContainerPause {
 public:
  /// Returns when the containers are frozen, or have had a moment for it. A process that is still
  /// in a system call then does not return from it before the thaw.
  static Result<std::unique_ptr<ContainerPause>> begin(
      const std::string& run_folder, const std::vector<FreezableContainer>& containers,
      Duration bound);
  ~ContainerPause();

  bool has_timed_out() const;
  /// Whether no container has been thawed yet.
  bool is_intact() const;
  /// Thaws them, and returns for how long they were frozen.
  Duration end();

 private:
  ContainerPause() = default;

  std::string run_folder_;
  std::vector<std::string> control_files_;
  Descriptor record_;
  Descriptor socket_;  // to the watchdog
  int watchdog_ = 0;
  std::chrono::steady_clock::time_point began_;
  std::chrono::steady_clock::time_point deadline_;
};

}  // namespace tripod::boards
