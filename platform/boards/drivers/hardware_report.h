#pragma once
// What the kernel knows about this machine, as text for a person who looks for a fault.

#include <string>

namespace tripod::boards {

/// Model, missing drivers, disks, network links and the kernel's last lines, each under a heading.
/// Blocks for a few seconds at most, unless a disk hangs.
std::string describe_hardware(int kernel_log_bytes_max = 16 << 10);

}  // namespace tripod::boards
