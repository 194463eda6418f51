#pragma once
// Control groups of either version, by their path below the root: "/kubepods/burstable/pod1".

#include <string>

#include "platform/os/pod_ground.h"

namespace tripod::boards {

/// One tree of groups for all controllers.
bool is_second_version();
/// Moves this process out of the group it was started in.
void join_root_group();

Result<> bound_group(const std::string& group, const os::GroupLimits& limits);
Result<os::GroupUse> use_of_group(const std::string& group);
/// The text of a file such as cpu.pressure. Nothing if it is empty.
std::optional<os::PressureStall> parse_pressure(std::string_view text);
Result<> limit_writes_of_group(const std::string& group, const std::string& device,
                               std::uint64_t bytes_per_second);
/// Reads and writes, each. The limit holds for a group without groups below it.
Result<> limit_io_of_group(const std::string& group, const std::string& device,
                           std::uint64_t bytes_per_second);
/// Moves this process into a group that bound_group() has made.
Result<> join_group(const std::string& group);
/// With those below it. No error when it is not there. Kills the processes in it, and fails until
/// they are gone.
Result<> remove_group(const std::string& group);

}  // namespace tripod::boards
