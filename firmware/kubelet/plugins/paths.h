#pragma once
// Manifests of plugins name the original's root folder. Such paths stand for ours. Pure.

#include <algorithm>

#include "firmware/kubelet/options.h"

namespace tripod::kubelet {

inline constexpr std::string_view standard_root = "/var/lib/kubelet";

/// Where a hostPath or a plugin's socket is on this node.
inline std::string to_node_path(const Options& options, std::string_view path) {
  constexpr std::string_view shared[] = {
      "",        "/", "/pods", "/plugins", "/plugins_registry", "/device-plugins", "/pod-resources",
      "/seccomp"};
  if (!path.starts_with(standard_root)) return std::string(path);
  const std::string rest(path.substr(standard_root.size()));
  return std::ranges::contains(shared, rest.substr(0, rest.find('/', 1))) ? options.folder + rest
                                                                          : std::string(path);
}

}  // namespace tripod::kubelet
