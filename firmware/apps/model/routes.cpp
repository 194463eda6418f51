#include "firmware/apps/model/routes.h"

#include "firmware/controllers/ingress/certificates/host_certificate.h"
#include "firmware/kube/address_leases.h"
#include "firmware/kube/ingress/local_hosts.h"

namespace tripod::apps {
namespace {

std::string bracketed(std::string_view host) {
  return host.contains(':') ? std::format("[{}]", host) : std::string(host);
}

std::string host_and_port(std::string_view host, std::int64_t port) {
  return std::format("{}:{}", bracketed(host), port);
}

/// Of a Service or an Ingress.
std::vector<std::string> published_hosts(const json::Value& object) {
  std::vector<std::string> hosts;
  for (const json::Value& entry : json::items_of(object, "status", "loadBalancer", "ingress"))
    hosts.emplace_back(json::get_string(entry, json::find(entry, "ip") ? "ip" : "hostname"));
  return hosts;
}

std::string target_port_of(const json::Value& port) {
  if (const std::string_view name = json::get_string(port, "targetPort"); !name.empty())
    return std::string(name);
  return std::to_string(
      json::get_int(port, "targetPort").value_or(json::get_int(port, "port").value_or(0)));
}

Service parse_service(const json::Value& object) {
  Service service{.key = kube::key_of(object),
                  .selector = kube::LabelSelector::from_map(json::find(object, "spec", "selector")),
                  .balancer_ips = published_hosts(object),
                  .is_local = json::get_string(object, "spec", "externalTrafficPolicy") == "Local"};
  service.has_selector = !service.selector.everything();
  if (!service.has_selector) service.selector = kube::LabelSelector::nothing();
  std::vector<std::string> hosts = service.balancer_ips;
  for (const json::Value& ip : json::items_of(object, "spec", "externalIPs"))
    hosts.emplace_back(json::as_string(ip));
  if (!hosts.empty() && kube::pool_addresses_of(object).empty()) service.foreign_address = hosts[0];
  const std::string_view cluster_ip = json::get_string(object, "spec", "clusterIP");
  service.cluster_ip = cluster_ip;
  for (const json::Value& entry : json::items_of(object, "spec", "ports")) {
    if (!hosts.empty()) service.routed_ports.insert(target_port_of(entry));
    const std::int64_t port = json::get_int(entry, "port").value_or(0);
    service.serves_web |= port == 80 || port == 443;
    for (const std::string& host : hosts) service.addresses.push_back(host_and_port(host, port));
    if (const auto node_port = json::get_int(entry, "nodePort"); node_port && hosts.empty())
      service.node_ports.push_back(*node_port);
    if (!cluster_ip.empty() && cluster_ip != "None")
      service.inner_addresses.push_back(host_and_port(cluster_ip, port));
  }
  return service;
}

void select_pods(Service& service, const std::vector<Workload>& workloads) {
  const auto namespace_of = [](const Workload& each) -> std::string_view {
    return each.summary.name_space;
  };
  for (const Workload& workload :
       std::ranges::equal_range(workloads, kube::split_key(service.key).first, {}, namespace_of)) {
    if (service.selects(workload.template_labels)) service.workloads.insert(&workload);
    for (const Pod& pod : workload.pods) {
      if (!service.selects(pod.info->labels)) continue;
      service.pods.push_back(&pod);
      service.workloads.insert(&workload);
    }
  }
}

bool has_tls(const Snapshot& snapshot, const json::Value& ingress, std::string_view host) {
  if (snapshot.local_hosts.is_owner(kube::namespace_of(ingress), host) &&
      kube::annotation(ingress, controllers::local_certificate_mark) != "false")
    return true;
  return std::ranges::any_of(
      json::items_of(ingress, "spec", "tls"), [host](const json::Value& entry) {
        const auto hosts = json::items_of(entry, "hosts");
        return hosts.empty() || std::ranges::any_of(hosts, [host](const json::Value& each) {
                 return kube::hosts_overlap(json::as_string(each), host);
               });
      });
}

/// By each local host that has an owner: an Ingress of another namespace that has it, too.
using HostConflicts = std::map<std::string, std::string, std::less<>>;

HostConflicts find_host_conflicts(const Snapshot& snapshot) {
  HostConflicts conflicts;
  for (const std::string& key : snapshot[kube::resources::ingresses].keys()) {
    const kube::ObjectPtr ingress = snapshot[kube::resources::ingresses].get(key);
    for (const std::string& host : kube::ingress_hosts(*ingress)) {
      const kube::LocalHost* owner = snapshot.local_hosts.find(host);
      if (owner != nullptr && owner->name_space != kube::namespace_of(*ingress))
        conflicts[host] = key;
    }
  }
  return conflicts;
}

/// Null if the Service lacks it.
const json::Value* find_backend_port(const json::Value& service, const json::Value& backend) {
  const auto number = json::get_int(backend, "service", "port", "number");
  const auto ports = json::items_of(service, "spec", "ports");
  const auto found = std::ranges::find_if(ports, [&](const json::Value& port) {
    return number ? json::get_int(port, "port") == number
                  : json::get_string(port, "name") ==
                        json::get_string(backend, "service", "port", "name");
  });
  return found == ports.end() ? nullptr : &*found;
}

/// Empty unless requests for the host may not arrive.
std::string host_warning(const Snapshot& snapshot, const HostConflicts& conflicts,
                         std::string_view host) {
  if (const auto found = conflicts.find(host); found != conflicts.end())
    return std::format(
        "The namespace {} owns {}, but the Ingress {} has it too, so requests may go to either.",
        snapshot.local_hosts.find(host)->name_space, host, found->second);
  if (host.ends_with(".local") && snapshot.local_hosts.find(host) == nullptr)
    return std::format("The boards do not announce {} for it.", host);
  return {};
}

/// Its controller is behind the Service that has the address in its status.
void add_ingress(const Snapshot& snapshot, const HostConflicts& conflicts, Services& services,
                 const json::Value& ingress) {
  const std::vector<std::string> published = published_hosts(ingress);
  const std::string address = published.empty() ? "" : published[0];
  const auto controller = std::ranges::find_if(services, [&](const auto& each) {
    return each.second.serves_web && std::ranges::contains(each.second.balancer_ips, address);
  });
  const auto add = [&](const json::Value* backend, std::string_view host, std::string_view path) {
    if (backend == nullptr) return;
    const auto found = services.find(
        kube::make_key(kube::namespace_of(ingress), json::get_string(*backend, "service", "name")));
    if (found == services.end()) return;
    Service& service = found->second;
    const kube::ObjectPtr object = snapshot[kube::resources::services].get(service.key);
    const json::Value* port = find_backend_port(*object, *backend);
    if (port != nullptr) service.routed_ports.insert(target_port_of(*port));
    if (port == nullptr)
      service.warnings.insert(
          std::format("The Ingress {} leads to a port that the Service {} does not have.",
                      kube::key_of(ingress), service.key));
    if (std::string warning = host_warning(snapshot, conflicts, host); !warning.empty())
      service.warnings.insert(std::move(warning));
    const std::string url =
        std::format("{}://{}{}", has_tls(snapshot, ingress, host) ? "https" : "http",
                    bracketed(host.empty() ? address : host),
                    path.size() > 1 && path.starts_with('/') ? path : "");
    if (!host.empty() || !address.empty()) service.addresses.push_back(url);
    if (address.empty()) {
      service.unserved_ingress = kube::key_of(ingress);
      const std::string_view name = json::get_string(ingress, "spec", "ingressClassName");
      if (!name.empty() && !snapshot[kube::resources::ingress_classes].contains(name))
        service.warnings.insert(
            std::format("The Ingress {} names the class {}, which does not exist.",
                        kube::key_of(ingress), name));
    } else if (controller == services.end()) {
      service.foreign_address = address;
      service.warnings.insert(
          std::format("No Service has the address {} of its Ingress. Check that its ingress "
                      "controller still runs.",
                      address));
    } else {
      service.ingress_controllers[url] = controller->first;
    }
  };
  add(json::find(ingress, "spec", "defaultBackend"), "", "");
  for (const json::Value& rule : json::items_of(ingress, "spec", "rules")) {
    for (const json::Value& path : json::items_of(rule, "http", "paths"))
      add(json::find(path, "backend"), json::get_string(rule, "host"),
          json::get_string(path, "path"));
  }
}

std::string address_of_node(const Snapshot& snapshot, const std::string& name) {
  if (const kube::ObjectPtr node = snapshot[kube::resources::nodes].get(name)) {
    for (const json::Value& entry : json::items_of(*node, "status", "addresses")) {
      if (json::get_string(entry, "type") == "InternalIP")
        return std::string(json::get_string(entry, "address"));
    }
  }
  return name;
}

/// Whether an address that can move leads to that port of the pod, too.
bool has_moving_route(const json::Value& pod, std::int64_t number,
                      const std::vector<Route>& routes) {
  std::vector<std::string> names{std::to_string(number)};
  for (const json::Value& container : json::items_of(pod, "spec", "containers")) {
    for (const json::Value& port : json::items_of(container, "ports")) {
      if (json::get_int(port, "containerPort") == number)
        names.emplace_back(json::get_string(port, "name"));
    }
  }
  return std::ranges::any_of(routes, [&](const Route& route) {
    return route.pod == nullptr && std::ranges::any_of(names, [&](const std::string& name) {
             return route.service->routed_ports.contains(name);
           });
  });
}

}  // namespace

Services read_services(const Snapshot& snapshot, const std::vector<Workload>& workloads) {
  const HostConflicts conflicts = find_host_conflicts(snapshot);
  Services services;
  for (const std::string& key : snapshot[kube::resources::services].keys()) {
    services[key] = parse_service(*snapshot[kube::resources::services].get(key));
    select_pods(services[key], workloads);
  }
  for (const std::string& key : snapshot[kube::resources::ingresses].keys())
    add_ingress(snapshot, conflicts, services, *snapshot[kube::resources::ingresses].get(key));
  return services;
}

std::vector<Route> routes_of(const Snapshot& snapshot, const Services& services,
                             const Workload& workload) {
  std::vector<Route> routes;
  const auto address_of = [&](const Pod& pod, std::int64_t port) {
    return host_and_port(address_of_node(snapshot, pod.info->node_name), port);
  };
  for (const auto& [key, service] : services) {
    if (!service.workloads.contains(&workload)) continue;
    for (const std::string& address : service.addresses) routes.push_back({address, &service});
    for (const std::int64_t port : service.node_ports) {
      for (const Pod* pod : service.pods) {
        if (pod->is_ready) routes.push_back({address_of(*pod, port), &service, pod});
      }
    }
  }
  for (const Pod& pod : workload.pods) {
    if (!pod.is_ready || pod.info->host_ports.empty()) continue;
    const kube::ObjectPtr object = snapshot[kube::resources::pods].get(pod.info->key);
    for (const scheduler::HostPort& each : pod.info->host_ports) {
      // With the host network, every declared port is a host port.
      const bool is_incidental = json::get_bool(*object, "spec", "hostNetwork") &&
                                 (pod.has_controller(kube::resources::daemon_sets) ||
                                  has_moving_route(*object, each.port, routes));
      routes.push_back({address_of(pod, each.port), nullptr, &pod, is_incidental});
    }
  }
  return routes;
}

std::vector<std::string> addresses_of(const Services& services, const Workload& workload,
                                      const std::vector<Route>& routes) {
  std::set<std::string> outer;
  for (const Route& route : routes) outer.insert(route.address);
  std::set<std::string> inner;
  for (const auto& [key, service] : services) {
    if (service.workloads.contains(&workload))
      inner.insert(service.inner_addresses.begin(), service.inner_addresses.end());
  }
  if (outer.empty()) return {inner.begin(), inner.end()};
  std::vector<std::string> addresses(outer.begin(), outer.end());
  // A name below home.arpa works only with a rule in the router.
  std::ranges::stable_sort(addresses, {}, [](const std::string& each) {
    return std::pair(!each.contains("://"), each.contains(".home.arpa"));
  });
  return addresses;
}

}  // namespace tripod::apps
