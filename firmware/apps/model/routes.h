#pragma once
// How applications are reached: Services, and the Ingresses that lead to them. Pure.

#include "firmware/apps/model/workloads.h"

namespace tripod::apps {

struct Service {
  std::string key;
  kube::LabelSelector selector;
  std::vector<const Pod*> pods = {};
  std::set<const Workload*> workloads = {};
  std::vector<std::string> addresses = {};  // for clients outside the cluster
  std::vector<std::string> inner_addresses = {};
  std::vector<std::int64_t> node_ports = {};
  std::vector<std::string> balancer_ips = {};
  bool is_local = false;                           // by its externalTrafficPolicy
  bool serves_web = false;                         // on port 80 or 443
  std::set<std::string> ingress_controllers = {};  // the keys of their Services
  std::string unserved_ingress = {};               // leads to it, and has no address
  std::string foreign_address = {};     // leads to it, and tripod does not know who holds it
  std::set<std::string> warnings = {};  // about the Ingresses that lead to it

  bool selects(const kube::Labels& labels) const {
    return selector.matches_by([&](std::string_view name) { return labels.get(name); });
  }
};
using Services = std::map<std::string, Service>;

/// They point into `workloads`.
Services read_services(const Snapshot& snapshot, const std::vector<Workload>& workloads);
/// Clients outside the cluster reach it only by a NodePort, a host port or the host network.
bool has_only_board_addresses(const Services& services, const Workload& workload);
/// Those for clients outside the cluster; if there are none, its cluster IPs.
std::vector<std::string> addresses_of(const Snapshot& snapshot, const Services& services,
                                      const Workload& workload);

}  // namespace tripod::apps
