#pragma once
// Which of its old addresses and ports a saved Service can have again. Pure.

#include "firmware/controllers/addresses/address_pool.h"
#include "platform/json/json.h"

namespace tripod::operations::objects {

struct ServiceAddresses {
  std::vector<json::Value> services;  // of all namespaces
  std::vector<kube::Cidr> cluster_ranges;
  std::int64_t node_port_first = 30000;
  std::int64_t node_port_last = 32767;
  controllers::AddressPool pool;
  std::vector<std::string> node_addresses = {};
};

/// Removes what is taken or out of range, so that the cluster assigns it anew, and returns a
/// sentence for each. `status` keeps only the load balancer's addresses, and is null without any.
std::vector<std::string> drop_unavailable_addresses(json::Value& service, json::Value& status,
                                                    const ServiceAddresses& cluster);
/// Higher for a Service to which the cluster must assign more. Such a one is created later, or it
/// might take what another can keep.
int assignment_rank(const json::Value& service, const json::Value& status);

}  // namespace tripod::operations::objects
