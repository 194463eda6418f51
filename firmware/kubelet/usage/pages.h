#pragma once
// The pages on which a kubelet tells what is used, with the names of the original's. Pure.

#include <map>

#include "firmware/kubelet/usage/sample.h"

namespace tripod::kubelet {

/// /metrics/resource, for metrics servers.
std::string resource_metrics(const NodeSample& node);
/// /metrics/cadvisor. A pod as a whole has container="". container_fs_writes_bytes_total tells who
/// wears the card.
std::string container_metrics(const NodeSample& node);
/// /metrics. `evictions`: how many there were, by their signal.
std::string kubelet_metrics(const NodeSample& node, const std::map<std::string, int>& evictions);
/// /metrics/probes
std::string probe_metrics(const NodeSample& node);

/// /stats/summary (k8s.io/kubelet/pkg/apis/stats/v1alpha1). It remembers the sample before, for the
/// rate at which processors are used.
class Summary {
 public:
  json::Value of(const NodeSample& node, bool only_cpu_and_memory);

 private:
  struct Reading {
    WallTime at{};
    std::uint64_t cpu_ns = 0;
    std::optional<std::uint64_t> nano_cores = {};
  };
  using Readings = std::map<std::string, Reading>;  // by group

  /// The fields that the node, pods and containers have in common.
  json::Object head(const std::string& group, const os::GroupUse& use, WallTime started,
                    WallTime now);
  json::Object of_pod(const NodeSample& node, const PodSample& pod, bool only_cpu_and_memory);

  Readings before_;
  Readings latest_;
};

}  // namespace tripod::kubelet
