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
  std::string cluster_ip = {};
  std::vector<std::string> inner_addresses = {};
  std::set<std::string> routed_ports =
      {};  // of its pods, by number or name; `addresses` lead there
  std::vector<std::int64_t> node_ports = {};
  std::vector<std::string> balancer_ips = {};
  bool has_selector = false;
  bool is_local = false;    // by its externalTrafficPolicy
  bool serves_web = false;  // on port 80 or 443
  /// By the URL: the key of its ingress controller's Service.
  std::map<std::string, std::string> ingress_controllers = {};
  std::string unserved_ingress = {};    // leads to it, and has no address
  std::string foreign_address = {};     // leads to it, and tripod does not know who holds it
  std::set<std::string> warnings = {};  // about the Ingresses that lead to it

  bool selects(const kube::Labels& labels) const {
    return selector.matches_by([&](std::string_view name) { return labels.get(name); });
  }
};
using Services = std::map<std::string, Service>;

/// One way in which clients outside the cluster reach an application.
struct Route {
  std::string address;
  const Service* service = nullptr;  // null for a host port
  const Pod* pod = nullptr;          // whose board has the address; null if the address can move
  /// A port of the host network that is not meant for such clients, or that has another route.
  bool is_incidental = false;
};

/// They point into `workloads`.
Services read_services(const Snapshot& snapshot, const std::vector<Workload>& workloads);
std::vector<Route> routes_of(const Snapshot& snapshot, const Services& services,
                             const Workload& workload);
/// Those for clients outside the cluster; if there are none, its cluster IPs.
std::vector<std::string> addresses_of(const Services& services, const Workload& workload,
                                      const std::vector<Route>& routes);

}  // namespace tripod::apps
