#pragma once
// A random cluster: its boards, its workloads, and what its owner changes once they run. Pure.

#include <set>
#include <string>
#include <vector>

#include "firmware/kube/client/resource.h"
#include "firmware/protocol/board_role.h"
#include "platform/json/json.h"

namespace tripod::apps_sim {

inline constexpr std::string_view app_namespace = "default";
/// The label of a pod that names its workload.
inline constexpr std::string_view app_label = "app";
/// A pod keeps what must not be lost on the volumes whose names begin so.
inline constexpr std::string_view data_volume = "data";
/// A USB stick, as a host path and as the resource of a device plugin.
inline constexpr std::string_view stick_path = "/dev/ttyUSB0";
inline constexpr std::string_view stick_resource = "example.com/stick";
inline constexpr std::string_view public_image = "registry.example/app:1";
/// No registry has it.
inline constexpr std::string_view imported_image = "localhost/imported:1";

using Role = protocol::BoardRole;

struct BoardSpec {
  std::string name;
  Role role = Role::member;
  std::uint64_t memory_mib = 0;
  std::uint64_t volume_room_bytes = 0;
  json::Object labels = {};
  json::Array taints = {};
  std::set<std::string> images = {};
  bool has_fencing = true;
  bool has_stick = false;
};

struct Manifest {
  kube::Resource resource;
  json::Value object;
};

struct Scenario {
  std::vector<BoardSpec> boards;
  std::vector<Manifest> objects;
  /// Merge patches, for when the pods run. So a pod may be where it could not be placed again.
  std::vector<Manifest> patches;
  std::vector<Manifest> deletions;  // of what only new pods need
  std::string board_off;            // it loses its power at the end; empty: none does
};

/// The addresses of LoadBalancer Services.
inline constexpr std::string_view address_pool = "10.0.0.200-10.0.0.229";
/// A container works only while the Service in this variable does. That has its workload's name.
inline constexpr std::string_view backend_variable = "BACKEND";

/// Without `has_services`, it has no Services and no Jobs, and is otherwise the same.
Scenario generate_scenario(std::uint64_t seed, bool has_services = true);

}  // namespace tripod::apps_sim
