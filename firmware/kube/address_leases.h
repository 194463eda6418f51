#pragma once
// The Leases that say which node holds the address of a LoadBalancer Service. The controller that
// assigns an address makes its Lease and removes it; nodes may read and update it. They are written
// only when an address moves.

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "platform/json/json.h"

namespace tripod::kube {

inline constexpr std::string_view address_lease_namespace = "kube-system";
inline constexpr std::string_view address_lease_prefix = "load-balancer-";
inline constexpr std::string_view address_lease_label = "tripod.dev/load-balancer";

/// "load-balancer-192.168.1.200", "load-balancer-fd00--200".
inline std::string address_lease_name(std::string_view ip) {
  std::string name = std::string(address_lease_prefix).append(ip);
  std::ranges::replace(name, ':', '-');
  if (name.ends_with('-')) name += '0';
  return name;
}

inline bool is_address_lease(std::string_view name_space, std::string_view name) {
  return name_space == address_lease_namespace && name.starts_with(address_lease_prefix);
}

/// Of type LoadBalancer, and not meant for another implementation.
inline bool wants_pool_address(const json::Value& service) {
  return json::get_string(service, "spec", "type") == "LoadBalancer" &&
         json::get_string(service, "spec", "loadBalancerClass").empty();
}

/// The addresses in the status of such a Service; none for others.
inline std::vector<std::string_view> pool_addresses_of(const json::Value& service) {
  std::vector<std::string_view> ips;
  const json::Array* ingress = json::get_array(service, "status", "loadBalancer", "ingress");
  if (ingress == nullptr || !wants_pool_address(service)) return ips;
  for (const json::Value& each : *ingress) {
    if (const std::string_view ip = json::get_string(each, "ip"); !ip.empty()) ips.push_back(ip);
  }
  return ips;
}

/// Indexes Services by the names of their addresses' Leases.
inline void index_by_address_lease(const json::Value& service, std::vector<std::string>& out) {
  for (std::string_view ip : pool_addresses_of(service)) out.push_back(address_lease_name(ip));
}

}  // namespace tripod::kube
