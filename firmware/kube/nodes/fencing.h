#pragma once
// How far the fencing of a Node has come, as an annotation (firmware/fencing/README.md). Each
// change is conditional on the Node's resourceVersion.

#include <algorithm>
#include <array>
#include <utility>

#include "firmware/kube/object.h"

namespace tripod::kube::fencing {

enum class Phase : std::uint8_t { off, active, stopping, suspected, fenced, returned, released };

inline constexpr std::string_view phase_annotation = "tripod.dev/fencing";
inline constexpr auto phase_names = std::to_array<std::string_view>(
    {"", "active", "stopping", "suspected", "fenced", "returned", "released"});

inline Phase phase_of(const json::Value& node) {
  const auto* found = std::ranges::find(phase_names, annotation(node, phase_annotation));
  return found == phase_names.end() ? Phase::off : static_cast<Phase>(found - phase_names.begin());
}

/// The node may run pods that have been replaced.
inline bool is_isolated(Phase phase) {
  return phase >= Phase::fenced;
}

/// A merge patch.
inline json::Value phase_patch(Phase phase, std::string_view resource_version) {
  json::Value patch = json::Object();
  json::set(patch, {"metadata", "resourceVersion"}, json::Value(resource_version));
  json::set(
      patch, {"metadata", "annotations", phase_annotation},
      phase == Phase::off ? json::Value() : json::Value(phase_names[std::to_underlying(phase)]));
  return patch;
}

}  // namespace tripod::kube::fencing
