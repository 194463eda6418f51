#pragma once
// Where a pod goes: filters, then scores. Pure: the same nodes, pod and seed give the same answer.
// Names, order, weights and messages of the plugins are kube-scheduler's defaults.

#include <map>
#include <string>
#include <vector>

#include "firmware/scheduler/plugins/neighbours.h"

namespace tripod::scheduler {

/// What the nodes do not tell. All of it may be left out.
struct Around {
  NamespaceLabels namespaces{};
  /// Why the pod's volumes keep it from the node.
  std::function<Refusal(const NodeInfo& node)> volumes{};
  /// Why the node has no devices for its claims.
  std::function<Refusal(const NodeInfo& node)> devices{};
  /// How good those devices are; the more the better.
  std::function<std::int64_t(const NodeInfo& node)> device_preference{};
  /// How pods of its scheduler are placed.
  const Profile* profile = &default_profile();
  /// Pods that are to get the room which others are making there.
  std::function<std::vector<PodPtr>(std::string_view node)> nominated{};
  /// Where room was made for this pod. If it fits there, no other node is asked.
  std::string_view own_node{};
  /// How near the node is to the data of the pod's volumes. It counts before all scores.
  std::function<int(const NodeInfo& node)> data_locality{};
  std::function<std::vector<std::int64_t>(const NodeInfo& node)> storage_utilization{};
};

struct Placement {
  std::string node;                     // empty: nowhere
  std::map<std::string, int> reasons;   // reason -> number of nodes, when nowhere
  int nodes = 0;                        //
  std::string problem;                  // of the pod itself, whatever the node
  std::vector<std::string> resolvable;  // nodes that would do if some of their pods left
  Plugins rejected_by;

  /// "0/2 nodes are available: 1 Insufficient cpu, 1 node(s) had untolerated taint(s)."
  std::string message() const;
};

/// `seed` breaks ties between nodes of the same score.
Placement place(const Nodes& nodes, const PodInfo& pod, std::uint64_t seed,
                const Around& around = {});

/// All nodes that pass the filters, so all that place() may choose.
std::vector<const NodeInfo*> feasible_nodes(const Nodes& nodes, const PodInfo& pod,
                                            const Around& around);

/// Makes room for an important pod: the pods that have to go, on the node where that hurts least.
struct Preemption {
  std::string node;  // empty: nowhere
  std::vector<PodPtr> victims;
  std::string message;  // why nowhere
  Plugins rejected_by;  // when nowhere: those that object even without the less important pods
};

/// A PodDisruptionBudget, as far as it is left.
struct Budget {
  std::string ns;
  kube::LabelSelector pods;
  std::int64_t allowed = 0;
};

/// `nodes` are changed while it looks, and as before when it returns.
Preemption preempt(Nodes& nodes, const PodInfo& pod, const Placement& placement,
                   const std::vector<Budget>& budgets, const Around& around = {});

}  // namespace tripod::scheduler
