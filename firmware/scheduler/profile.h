#pragma once
// How the pods of one spec.schedulerName are placed: which plugins judge nodes, what their scores
// weigh, and what the plugins are told. As it is made, it is kube-scheduler's default; a file may
// say otherwise (configuration.h). Pure values.

#include <array>
#include <memory>
#include <string>
#include <vector>

#include "firmware/scheduler/model.h"

namespace tripod::scheduler {

/// Those that decide.
enum class Plugin : std::uint8_t {
  node_unschedulable,
  node_name,
  taint_toleration,
  node_affinity,
  node_ports,
  node_resources_fit,
  volume_restrictions,
  node_volume_limits,
  volume_binding,
  volume_zone,
  pod_topology_spread,
  inter_pod_affinity,
  dynamic_resources,
  default_preemption,
  balanced_allocation,
  image_locality,
  node_declared_features,
};
inline constexpr std::size_t plugin_count = 17;

/// A set of them.
class Plugins {
 public:
  Plugins() = default;
  explicit Plugins(Plugin plugin) : bits_(1U << static_cast<unsigned>(plugin)) {}

  void add(Plugins others) { bits_ |= others.bits_; }
  void add(Plugin plugin) { add(Plugins(plugin)); }
  bool contains(Plugin plugin) const { return bits_ & Plugins(plugin).bits_; }
  bool empty() const { return bits_ == 0; }

 private:
  std::uint32_t bits_ = 0;
};

struct ResourceWeight {
  std::string name;
  std::int64_t weight = 1;
};
using ResourceWeights = std::vector<ResourceWeight>;

/// Of NodeResourcesFit: which use of a node is good.
struct ScoringStrategy {
  enum class Type : std::uint8_t { least_allocated, most_allocated, requested_to_capacity_ratio };
  struct Point {
    std::int64_t utilization = 0;  // percent
    std::int64_t score = 0;        // 0 to 100
  };
  Type type = Type::least_allocated;
  ResourceWeights resources{{"cpu"}, {"memory"}};
  std::vector<Point> shape{};  // of the third type, by utilization; in between it is a line
};

/// Pods of a controller keep apart when they do not say how themselves.
std::vector<Spread> default_spreads();

struct Profile {
  std::string name = "default-scheduler";
  /// By plugin: it may refuse nodes, and for default_preemption, make room.
  std::array<bool, plugin_count> refuses{true, true, true, true, true, true,  true,  true, true,
                                         true, true, true, true, true, false, false, true};
  /// By plugin: what its score counts.
  std::array<std::int64_t, plugin_count> weights{0, 0, 3, 2, 0, 1, 0, 0, 1, 0, 2, 2, 2, 0, 1, 1};
  /// How many nodes that fit are compared, in percent of all; 0: the more nodes, the fewer.
  std::int64_t nodes_percent = 0;

  // NodeResourcesFit, NodeResourcesBalancedAllocation
  ScoringStrategy strategy;
  std::vector<std::string> ignored_resources;
  std::vector<std::string> ignored_resource_groups;
  ResourceWeights balanced{{"cpu"}, {"memory"}};
  // NodeAffinity: of all pods, beside their own
  NodeAffinity added_affinity;
  // InterPodAffinity
  std::int64_t hard_affinity_weight = 1;
  bool ignores_preferences_of_residents = false;
  // VolumeBinding: by default, the more storage stays free, the better
  std::vector<ScoringStrategy::Point> storage_shape{{0, 100}, {100, 0}};
  // PodTopologySpread
  std::vector<Spread> spreads = default_spreads();
  // DynamicResources: how long a pod waits for the bindingConditions of its devices
  Duration device_binding_timeout = std::chrono::minutes(10);
  bool has_filter_timeout = false;  // the file sets one, which has no effect

  bool may_refuse(Plugin plugin) const { return refuses[static_cast<std::size_t>(plugin)]; }
  std::int64_t weight(Plugin plugin) const { return weights[static_cast<std::size_t>(plugin)]; }
  /// So many nodes that fit are enough to choose among.
  std::size_t enough_of(std::size_t nodes) const;
};
using ProfilePtr = std::shared_ptr<const Profile>;

const Profile& default_profile();

/// What holds for the pod: its own constraints, or those of the profile.
const std::vector<Spread>& spreads_of(const PodInfo& pod, const Profile& profile);

}  // namespace tripod::scheduler
