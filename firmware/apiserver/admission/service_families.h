#pragma once
// Which address families a Service gets, as "IPv4/IPv6 dual-stack" of Kubernetes' documentation has
// it. IPv4 is the cluster's first family; IPv6 comes with a ServiceCIDR of it. Pure.

#include "firmware/kube/field_error.h"
#include "platform/json/json.h"

namespace tripod::apiserver {

/// Fills in spec.ipFamilyPolicy and spec.ipFamilies. `old`: null for a new Service. Returns what
/// the cluster cannot give.
std::optional<kube::FieldError> settle_families(json::Value& service, const json::Value* old,
                                                bool has_ipv6);

}  // namespace tripod::apiserver
