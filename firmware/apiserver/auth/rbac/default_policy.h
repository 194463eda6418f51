#pragma once
// The roles and bindings that every cluster has from the start: those of Kubernetes, and what
// tripod's own parts and nodes that join by kubeadm need. A text table, read when a server starts.
//
//   role NAME [from:KEY] [to:KEY]    a ClusterRole; `from` and `to` are labels of aggregation
//   role NAMESPACE/NAME              a Role
//   controller NAME                  system:controller:NAME, bound to kube-system's account NAME
//   VERBS; GROUPS; RESOURCES; NAMES  one rule of it; `read` is get list watch, `write` the other
//                                    five verbs, `core` the group without a name
//   VERBS; url; PATHS                one for paths that are no resources
//   bind [NAMESPACE/]NAME ROLE SUBJECT...   user:NAME, group:NAME, account:NAMESPACE:NAME
//
// Pure.

#include <string_view>
#include <vector>

#include "platform/json/json.h"

namespace tripod::apiserver::rbac {

/// "false" on an object: restarts leave it as somebody made it.
inline constexpr std::string_view autoupdate_annotation =
    "rbac.authorization.kubernetes.io/autoupdate";

/// Objects of rbac.authorization.k8s.io/v1, roles before their bindings.
std::vector<json::Value> default_policy();

/// Those of such a table.
std::vector<json::Value> read_policy(std::string_view table);

}  // namespace tripod::apiserver::rbac
