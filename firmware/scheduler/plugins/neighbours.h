#pragma once
// What the pods that are there say about where another one may go: affinity, anti-affinity and
// required topology spread, as upstream's plugins InterPodAffinity and PodTopologySpread. Counted
// once for a pod, then asked for each node. Pure; borrows nodes and pod.

#include <functional>
#include <map>
#include <string>

#include "firmware/scheduler/plugins/node_rules.h"

namespace tripod::scheduler {

using Nodes = std::map<std::string, NodeInfo, std::less<>>;
/// Labels of a namespace, or null.
using NamespaceLabels = std::function<const json::Value*(std::string_view ns)>;

/// Whether the node's pods count for the constraint: policies about affinity and taints.
bool is_spread_over(const Spread& spread, const PodInfo& pod, const NodeInfo& node);
/// The constraint of `pod` counts `other`.
bool is_counted(const Spread& spread, const PodInfo& pod, const PodInfo& other);
/// Pods there that the constraint means.
std::int64_t count_for(const Spread& spread, const PodInfo& pod, const NodeInfo& node);
/// The term means the pod.
bool matches(const PodTerm& term, const PodInfo& pod, const NamespaceLabels& namespaces);

struct Refusal {
  Plugin plugin{};
  std::string reason;      // empty: it may go there
  bool resolvable = true;  // if other pods left
};

class Neighbours {
 public:
  Neighbours(const Nodes& nodes, const PodInfo& pod, const NamespaceLabels& namespaces,
             const Profile& profile = default_profile());

  Refusal refuse(const NodeInfo& node) const;
  /// A copy in which these pods count as being on the node, except for spreading.
  Neighbours with_nominated(const NodeInfo& node, const std::vector<PodPtr>& pods) const;
  /// Of preferences: the more the better.
  std::int64_t affinity(const NodeInfo& node) const;

 private:
  /// By the value of a node's label.
  using Counts = std::map<std::string, std::int64_t, std::less<>>;
  struct Domains {
    const Spread* spread = nullptr;
    Counts pods;
    std::int64_t fewest = 0;
    bool counts_itself = false;
  };

  void count_resident(const NodeInfo& node, const PodInfo& resident);
  void count_spread(const Nodes& nodes, const Spread& spread);
  bool matches(const PodTerm& term, const PodInfo& pod) const {
    return scheduler::matches(term, pod, namespaces_);
  }
  bool is_first_of_its_kind() const;
  Refusal refuse_spreading(const NodeInfo& node) const;

  const PodInfo& pod_;
  const NamespaceLabels& namespaces_;
  const Profile& profile_;
  std::map<std::string, Counts, std::less<>>
      shunned_by_;                                    // by topology key: of pods that are there
  std::map<std::string, Counts, std::less<>> score_;  // the same: what preferences add up to
  std::vector<Counts> near_;                          // by term of the pod
  std::vector<Counts> apart_;
  std::vector<Domains> spreads_;
};

}  // namespace tripod::scheduler
