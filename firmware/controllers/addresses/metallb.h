#pragma once
// MetalLB's annotations on Services, under metallb.io and under the older metallb.universe.tf
// (metallb.io/usage). Pure.

#include "platform/json/json.h"

namespace tripod::controllers {

/// `name`: "loadBalancerIPs". Empty if the Service has neither form.
std::string_view metallb_annotation(const json::Value& service, std::string_view name);

/// Why `service` cannot have the address of `other`, as the end of a sentence that names `other`;
/// it is empty if `service` does not ask to share. Nullopt: it can.
std::optional<std::string> sharing_conflict(const json::Value& service, const json::Value& other);

}  // namespace tripod::controllers
