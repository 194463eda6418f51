#pragma once
// Which Services may share a load balancer address, by the annotations of MetalLB
// (metallb.io/usage) and of Cilium's LB IPAM. Pure.

#include "platform/json/json.h"

namespace tripod::controllers {

/// Empty if the Service does not ask to share.
std::string_view sharing_key(const json::Value& service);

/// Why `service` cannot have the address of `other`, as the end of a sentence that names `other`;
/// it is empty if `service` does not ask to share. Nullopt: it can.
std::optional<std::string> sharing_conflict(const json::Value& service, const json::Value& other);

}  // namespace tripod::controllers
