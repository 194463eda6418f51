#include "firmware/claims/objects/addresses.h"

#include <algorithm>
#include <format>
#include <set>

#include "firmware/controllers/addresses/address_annotations.h"
#include "firmware/controllers/addresses/metallb.h"
#include "firmware/kube/address_leases.h"
#include "firmware/kube/object.h"
#include "platform/json/items.h"

namespace tripod::operations::objects {
namespace {

struct AddressCheck {
  json::Value& service;
  const ServiceAddresses& cluster;
  std::vector<std::string> notes = {};

  /// Adds a note if the Service cannot have it.
  bool check(const std::string& what, bool is_in_range,
             const std::function<bool(const json::Value&)>& is_held_by) {
    const auto holder = std::ranges::find_if(cluster.services, [&](const json::Value& other) {
      return is_held_by(other) && kube::key_of(other) != kube::key_of(service);
    });
    if (is_in_range && holder == cluster.services.end()) return true;
    notes.push_back(std::format(
        "it loses its {}, which {}", what,
        is_in_range ? kube::key_of(*holder) + " has" : "is outside the cluster's range"));
    return false;
  }

  void check_cluster_ips() {
    bool keeps_all = true;
    for (const json::Value& address : json::items_of(service, "spec", "clusterIPs")) {
      const auto ip = kube::parse_ip(json::as_string(address));
      if (!ip) continue;  // it is headless
      const bool is_in_range = std::ranges::any_of(
          cluster.cluster_ranges, [&](const kube::Cidr& range) { return range.contains(*ip); });
      keeps_all &= check(std::format("cluster IP {}", json::as_string(address)), is_in_range,
                         [&](const json::Value& other) {
                           return std::ranges::contains(json::items_of(other, "spec", "clusterIPs"),
                                                        address);
                         });
    }
    if (keeps_all) return;
    json::erase(service, {"spec", "clusterIP"});
    json::erase(service, {"spec", "clusterIPs"});
  }

  void check_node_port(json::Value& parent, std::string_view field) {
    const std::int64_t port = json::get_int(parent, field).value_or(0);
    if (port == 0) return;
    const auto is_held_by = [&](const json::Value& other) {
      return json::get_int(other, "spec", "healthCheckNodePort") == port ||
             std::ranges::any_of(
                 json::items_of(other, "spec", "ports"),
                 [&](const json::Value& each) { return json::get_int(each, "nodePort") == port; });
    };
    const bool is_in_range = port >= cluster.node_port_first && port <= cluster.node_port_last;
    const bool keeps = check(std::format("node port {}", port), is_in_range, is_held_by);
    if (!keeps) json::erase(parent, {field});
  }

  json::Value check_load_balancer(const json::Value& status) {
    json::Value kept;
    if (!kube::wants_pool_address(service)) return kept;
    std::set<int> kept_families;
    for (const json::Value& ingress : json::items_of(status, "loadBalancer", "ingress")) {
      const std::string_view address = json::get_string(ingress, "ip");
      const auto ip = kube::parse_ip(address);
      // Without a pool, another load balancer gives out the addresses.
      if (!ip || !cluster.pool.has_family(ip->family)) continue;
      // The load balancer of k3s lists the addresses of all nodes.
      if (kept_families.contains(ip->family)) continue;
      const bool keeps = check(
          std::format("load balancer address {}", address),
          cluster.pool.contains(*ip) && !std::ranges::contains(cluster.node_addresses, address),
          [&](const json::Value& other) {
            return std::ranges::contains(kube::pool_addresses_of(other), address) &&
                   controllers::sharing_conflict(service, other).has_value();
          });
      if (keeps) {
        kept_families.insert(ip->family);
        json::ensure_array(kept, {"loadBalancer", "ingress"}).push_back(ingress);
        continue;
      }
      json::erase(service, {"spec", "loadBalancerIP"});
      for (const std::string_view key : controllers::address_annotations)
        json::erase(service, {"metadata", "annotations", key});
    }
    return kept;
  }
};

}  // namespace

std::vector<std::string> drop_unavailable_addresses(json::Value& service, json::Value& status,
                                                    const ServiceAddresses& cluster) {
  AddressCheck check{service, cluster};
  check.check_cluster_ips();
  if (json::Value* spec = json::find(service, "spec"))
    check.check_node_port(*spec, "healthCheckNodePort");
  if (json::get_array(service, "spec", "ports") != nullptr) {
    for (json::Value& port : json::ensure_array(service, {"spec", "ports"}))
      check.check_node_port(port, "nodePort");
  }
  status = check.check_load_balancer(status);
  return std::move(check.notes);
}

int assignment_rank(const json::Value& service, const json::Value& status) {
  const std::string_view type = json::get_string(service, "spec", "type");
  const bool needs_port =
      (type == "NodePort" || type == "LoadBalancer") &&
      std::ranges::any_of(json::items_of(service, "spec", "ports"),
                          [](const json::Value& port) { return !json::get_int(port, "nodePort"); });
  // The pool is given out in order. The others are drawn at random, and ports are the fewer.
  return (kube::wants_pool_address(service) && status.is_null() ? 4 : 0) + (needs_port ? 2 : 0) +
         (json::items_of(service, "spec", "clusterIPs").empty() ? 1 : 0);
}

}  // namespace tripod::operations::objects
