#pragma once
// The condition EvictionInProgress of a DeviceTaintRule, with Kubernetes' reasons. Pure.

#include "firmware/controllers/shell/decision.h"

namespace tripod::controllers {

inline constexpr kube::Resource device_taint_rules{"resource.k8s.io", "v1", "devicetaintrules",
                                                   "DeviceTaintRule", false};

/// What a rule concerns. With the effect None, the pods are those that NoExecute would evict.
struct RuleImpact {
  std::size_t published_devices = 0;
  std::size_t allocated_devices = 0;
  std::size_t pending_pods = 0;
  std::size_t pending_namespaces = 0;
  std::size_t evicted_pods = 0;  // since this leader began
};

Decision report_rule_impact(const json::Value& rule, const RuleImpact& impact, WallTime now);

}  // namespace tripod::controllers
