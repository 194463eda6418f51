#pragma once
// How well nodes suit a pod that all of them could take: the scores of kube-scheduler's default
// plugins, in whole numbers as there. Some are relative to the other nodes. Pure.

#include <vector>

#include "firmware/scheduler/plugins/neighbours.h"

namespace tripod::scheduler {

/// Each 0 to 100, named by plugin.
struct Scores {
  std::int64_t taint_toleration = 0;
  std::int64_t node_affinity = 0;
  std::int64_t topology_spread = 0;
  std::int64_t pod_affinity = 0;
  std::int64_t resources_fit = 0;
  std::int64_t balanced_allocation = 0;
  std::int64_t image_locality = 0;
  std::int64_t dynamic_resources = 0;
  std::int64_t volume_binding = 0;

  std::int64_t total(const Profile& profile) const;
  friend bool operator==(const Scores&, const Scores&) = default;
};

/// How good the devices are that the pod gets on a node; the more the better.
using DevicePreference = std::function<std::int64_t(const NodeInfo& node)>;
/// storage_utilization() of volumes.h.
using StorageUtilization = std::function<std::vector<std::int64_t>(const NodeInfo& node)>;

/// In the order of `feasible`, which are some of `nodes`.
std::vector<Scores> score(const Nodes& nodes, const std::vector<const NodeInfo*>& feasible,
                          const PodInfo& pod, const Neighbours& neighbours,
                          const Profile& profile = default_profile(),
                          const DevicePreference& devices = {},
                          const StorageUtilization& storage = {});

}  // namespace tripod::scheduler
