#pragma once
// The kernel's settings in /proc/sys.

#include <span>
#include <string>
#include <vector>

#include "platform/base/result.h"

namespace tripod::boards {

struct Sysctl {
  std::string name;  // as sysctl(8) takes it: with dots, or with slashes where a part has a dot
  std::string value;

  std::string path() const;
  /// What the kernel has now, in its own spelling.
  std::string read() const;
};

/// "vm.max_map_count=262144". Pure.
Result<Sysctl> parse_sysctl(std::string_view text);
/// What applications of home labs need beyond the kernel's defaults.
std::vector<Sysctl> default_sysctls();
/// Writes all, and fails with the first that the kernel has not taken. Blocks.
Result<> apply_sysctls(std::span<const Sysctl> settings);

}  // namespace tripod::boards
