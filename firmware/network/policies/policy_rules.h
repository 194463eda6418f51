#pragma once
// NetworkPolicies as rules of the packet filter, for the pods of one node. Pure. Follows "Network
// Policies" of Kubernetes' documentation.
//
// The first packet of a forwarded connection is judged twice: as egress of its source, and as
// ingress of its destination. Each is judged on the node of that pod, after a Service's address was
// translated. What a pod and its own node send each other is not forwarded, and so always allowed.

#include "firmware/kube/client/objects.h"
#include "firmware/kube/match/labels.h"
#include "firmware/network/filter/ruleset.h"
#include "firmware/network/policies/api_access.h"

namespace tripod::kube {
struct Quarantine;
struct Work;
}  // namespace tripod::kube

namespace tripod::network {

/// The labels of a pod, sorted: a pod may have as many as a selector has terms.
class PodLabels {
 public:
  PodLabels() = default;
  explicit PodLabels(const json::Object* labels);
  std::optional<std::string_view> get(std::string_view key) const;

 private:
  std::string text_;                   // key, 0, value, 0, and so on
  std::vector<std::uint32_t> starts_;  // of the keys, in their order
};

/// A pod, as far as policies care.
struct PolicyPod {
  struct NamedPort {
    std::string name;
    std::uint8_t protocol = tcp;
    std::uint16_t number = 0;
  };
  std::string name_space;
  PodLabels labels;
  std::vector<kube::Cidr> ips;
  std::vector<NamedPort> ports;
};
using PolicyPodPtr = std::shared_ptr<const PolicyPod>;

PolicyPodPtr policy_pod(const json::Value& pod, std::vector<kube::Cidr> ips);
/// With the addresses of its status. Null for a pod that has none of its own, or has finished.
PolicyPodPtr policy_pod(const json::Value& pod);

struct PolicyInput {
  std::vector<kube::ObjectPtr> policies = {};
  std::vector<PolicyPodPtr> local_pods = {};
  std::vector<PolicyPodPtr> other_pods = {};
  std::map<std::string, kube::Labels> namespaces = {};
  const kube::Quarantine* quarantine = nullptr;  // records which policy is being compiled
  bool has_quarantined = false;  // a policy is here without its rules, and so allows nothing
  ApiAddresses api = {};
};

/// Making the rules of this policy, as the quarantine names it.
kube::Work policy_work(const json::Value& policy);

/// Empty when no policy selects a local pod. Rules, and peers times pods, are bounded by a
/// RuleBudget. A policy beyond it still isolates its pods, but allows nothing in that direction; it
/// is added to `too_large`.
Ruleset policy_rules(filter::Family family, const PolicyInput& input,
                     std::vector<kube::ObjectPtr>* too_large = nullptr);

}  // namespace tripod::network
