#pragma once
// StorageClasses of Rancher's local-path-provisioner, which k3s ships. The built-in provisioner of
// local volumes serves them unless that one is installed. Pure.

#include <string_view>

#include "firmware/kube/object.h"
#include "firmware/kube/volumes/local_volume_jobs.h"

namespace tripod::kube::rancher_classes {

inline constexpr std::string_view provisioner = "rancher.io/local-path";
/// Its manifest and the built-in class have the same name.
inline constexpr std::string_view class_name = "local-path";

/// Whether this update applies that provisioner's class over the built-in one. Its chart derives
/// the provisioner's name from that of the release.
inline bool replaces_built_in(const json::Value& storage_class, const json::Value& old) {
  const std::string_view next = json::get_string(storage_class, "provisioner");
  return name_of(old) == class_name &&
         json::get_string(old, "provisioner") == local_volume_jobs::provisioner &&
         (next == provisioner ||
          (next.starts_with("cluster.local/") && next.contains("local-path")));
}

}  // namespace tripod::kube::rancher_classes
