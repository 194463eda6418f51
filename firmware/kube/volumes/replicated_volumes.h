#pragma once
// How replicated volumes appear in the API, for the components that meet there.

#include "firmware/kube/object.h"

namespace tripod::kube::replicated {

/// The provisioner of the StorageClass, and the CSI driver that its PersistentVolumes name.
inline constexpr std::string_view driver = "replicated.tripod.dev";
/// "true" on a Node that can hold copies. Another board says why not in the annotation.
inline constexpr std::string_view node_label = "tripod.dev/replicated-volumes";
inline constexpr std::string_view problem_annotation = "tripod.dev/replicated-volumes-problem";

// On a PersistentVolume, for people and the scheduler. Nothing that protects data reads them.
inline constexpr std::string_view state_annotation = "tripod.dev/state";
inline constexpr std::string_view primary_annotation = "tripod.dev/primary";
inline constexpr std::string_view replica_annotation = "tripod.dev/replica";

/// Each volume has a TCP port of its own.
inline constexpr std::uint16_t first_port = 29700;
inline constexpr std::uint16_t volumes_max = 200;

/// The replicated volume that a PersistentVolume stands for; empty: none.
inline std::string_view volume_of(const json::Value& persistent) {
  if (json::get_string(persistent, "spec", "csi", "driver") != driver) return {};
  return json::get_string(persistent, "spec", "csi", "volumeHandle");
}

inline bool holds_copies(const json::Value& node) {
  return label(node, node_label) == "true";
}

}  // namespace tripod::kube::replicated
