#pragma once
// What workloads and webhooks refer to. Pure.

#include <set>
#include <string>

#include "platform/json/json.h"

namespace tripod::operations::importing {

/// Whether the pods of this object mount the claim "namespace/name".
bool mounts_claim(const json::Value& object, std::string_view claim);

/// The keys of the Services behind a webhook configuration or an APIService.
std::set<std::string> backend_services(const json::Value& object);
/// Those of the webhooks that are asked about new pods.
std::set<std::string> pod_webhook_services(const json::Value& configuration);

}  // namespace tripod::operations::importing
