#pragma once
// What workloads and webhooks are, and what they refer to. An object may have any shape, because no
// server has validated a manifest. Pure.

#include <optional>
#include <set>
#include <string>

#include "platform/json/json.h"

namespace tripod::operations::objects {

/// The group and kind that a CustomResourceDefinition defines. Empty for any other object.
std::string defined_kind(const json::Value& object);
/// The pod's template, or the Pod itself. Null if the object is no workload.
const json::Value* pod_of(const json::Value& object);
/// Whether a built-in workload has made it, as a Deployment makes ReplicaSets.
bool is_made_by_workload(const json::Value& object);
/// The ordinal of the pod for which a StatefulSet makes the claim of that name.
std::optional<int> ordinal_of_claim(const json::Value& set, std::string_view claim);
/// Whether the pods of this object mount the claim "namespace/name".
bool mounts_claim(const json::Value& object, std::string_view claim);
/// The keys of the Services behind a webhook configuration or an APIService.
std::set<std::string> backend_services(const json::Value& object);
/// Those of the webhooks that are asked about new pods.
std::set<std::string> pod_webhook_services(const json::Value& configuration);

}  // namespace tripod::operations::objects
