#pragma once
// Which API servers an egress rule opens. Pure.
//
// Policies are enforced after the Service `kubernetes` was translated to an API server's own port,
// 6444. Charts allow 443 and 6443, where other distributions have it. So a rule that allows the API
// at one of those ports also allows the Service's endpoints, and nothing else.

#include <span>
#include <string>
#include <vector>

#include "firmware/kube/values/cidr.h"
#include "platform/json/json.h"

namespace tripod::network {

/// Of the Service, and of the one EndpointSlice that the API servers write.
inline constexpr std::string_view api_service_key = "default/kubernetes";

struct ApiAddresses {
  std::vector<kube::Cidr> servers = {};
  std::uint16_t server_port = 0;
  std::vector<kube::Cidr> cluster_ips = {};
  std::vector<kube::Cidr> virtual_ips = {};
};

/// `service` and `slice` may be null.
ApiAddresses api_addresses(const json::Value* service, const json::Value* slice,
                           std::span<const std::string> virtual_ips);

/// `rule` is an item of spec.egress. A server in an ipBlock's `except` is not opened by that block.
std::vector<kube::Cidr> api_servers_opened_by(const json::Value& rule, const ApiAddresses& api);

}  // namespace tripod::network
