#pragma once
// The condition KubernetesAPIApprovalPolicyConformant, of definitions in the groups of the
// Kubernetes project. Pure.

#include "platform/base/time.h"
#include "platform/json/json.h"

namespace tripod::apiserver::custom {

/// The condition says what the annotation does, or the definition needs none.
bool is_approval_current(const json::Value& definition);
void set_approval_condition(json::Value& definition, WallTime now);

}  // namespace tripod::apiserver::custom
