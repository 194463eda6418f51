#pragma once
// Patterns of [kubelet] allowed-unsafe-sysctls. Pure.

#include <algorithm>
#include <string_view>

namespace tripod::kubelet {

/// The kernel has these for each network or IPC namespace. Others would change the whole node.
inline constexpr std::string_view namespaced_sysctls[] = {"net.", "kernel.shm", "kernel.msg",
                                                          "kernel.sem", "fs.mqueue."};

inline bool is_sysctl_pattern(std::string_view pattern) {
  if (pattern.ends_with('*')) pattern.remove_suffix(1);
  return pattern.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_.-") ==
             std::string_view::npos &&
         std::ranges::any_of(namespaced_sysctls,
                             [&](auto prefix) { return pattern.starts_with(prefix); });
}

inline bool matches_sysctl(std::string_view pattern, std::string_view name) {
  return pattern.ends_with('*') ? name.starts_with(pattern.substr(0, pattern.size() - 1))
                                : name == pattern;
}

}  // namespace tripod::kubelet
