#include "firmware/health/apps/server_scan.h"

#include <format>

#include "firmware/kube/ingress/local_hosts.h"
#include "firmware/kube/object.h"
#include "platform/base/text.h"

namespace tripod::health {
namespace {

using protocol::HostedServer;

constexpr std::int64_t name_server_port = 53;
constexpr std::int64_t default_registry_port = 443;
constexpr std::size_t registries_max = 20;

std::vector<std::string> balancer_addresses(const json::Value& object) {
  std::vector<std::string> addresses;
  for (const json::Value& entry : json::items_of(object, "status", "loadBalancer", "ingress")) {
    if (const std::string_view ip = json::get_string(entry, "ip"); !ip.empty())
      addresses.emplace_back(ip);
  }
  return addresses;
}

/// Empty for an image of the default registry.
std::string_view registry_of_image(std::string_view image) {
  const std::string_view first = image.substr(0, image.find('/'));
  return first != image && first.find_first_of(".:") != std::string_view::npos ? first : "";
}

}  // namespace

void ServerScan::add(const kube::Resource& resource, const json::Value& object,
                     const std::string& app) {
  if (resource == kube::resources::services) return add_service(object);
  if (resource == kube::resources::ingresses) return add_ingress(object);
  if (resource == kube::resources::nodes) {
    for (const json::Value& entry : json::items_of(object, "status", "addresses")) {
      if (json::get_string(entry, "type") == "InternalIP")
        node_addresses_.emplace(json::get_string(entry, "address"));
    }
  }
  if (app.empty()) return;
  if (resource == kube::resources::pods) return add_pod(object, app);
  if (const json::Value* pod = json::find(object, "spec", "template")) add_app(object, *pod, app);
}

void ServerScan::add_service(const json::Value& object) {
  Service service{kube::LabelSelector::from_map(json::find(object, "spec", "selector")),
                  balancer_addresses(object)};
  // Without a selector, it leads out of the cluster.
  if (service.selector.everything()) return;
  for (const std::string_view list : {"clusterIPs", "externalIPs"}) {
    for (const json::Value& address : json::items_of(object, "spec", list))
      service.addresses.emplace_back(json::as_string(address));
  }
  std::erase(service.addresses, "None");
  for (const json::Value& port : json::items_of(object, "spec", "ports")) {
    service.ports.push_back(json::get_int(port, "port").value_or(0));
    if (const auto number = json::get_int(port, "nodePort")) service.node_ports.push_back(*number);
  }
  services_.emplace(kube::key_of(object), std::move(service));
}

void ServerScan::add_ingress(const json::Value& object) {
  for (const json::Value& rule : json::items_of(object, "spec", "rules")) {
    for (const json::Value& path : json::items_of(rule, "http", "paths")) {
      hosts_.try_emplace(
          std::string(json::get_string(rule, "host")),
          IngressHost{std::format("{}/{}", kube::namespace_of(object),
                                  json::get_string(path, "backend", "service", "name")),
                      balancer_addresses(object)});
    }
  }
}

void ServerScan::add_app(const json::Value& object, const json::Value& pod,
                         const std::string& app) {
  if (kube::annotation(object, protocol::accept_dependency_annotation) == "true")
    accepted_.insert(app);
  const std::string prefix = std::format("{}/", kube::namespace_of(object));
  for (auto each = services_.lower_bound(prefix);
       each != services_.end() && each->first.starts_with(prefix); ++each) {
    Service& service = each->second;
    if (service.owner.app.empty() && service.selector.matches(kube::labels_of(pod)))
      service.owner = owner_of(app);
  }
}

void ServerScan::add_pod(const json::Value& pod, const std::string& app) {
  add_app(pod, pod, app);
  // Such pods come and go.
  const bool is_batch = app.contains("/Job/") || app.contains("/CronJob/");
  const std::string address(json::get_string(pod, "status", "hostIP"));
  for (const std::string_view list : {"initContainers", "containers"}) {
    for (const json::Value& container : json::items_of(pod, "spec", list)) {
      const std::string_view registry = registry_of_image(json::get_string(container, "image"));
      if (!is_batch && !registry.empty() && registries_.size() < registries_max)
        registries_.emplace(registry);
      for (const json::Value& port : json::items_of(container, "ports")) {
        if (const auto number = json::get_int(port, "hostPort"); number && !address.empty())
          host_ports_.try_emplace({address, *number}, app);
      }
    }
  }
}

std::vector<NeededServer> ServerScan::registries() const {
  std::vector<NeededServer> all;
  for (const std::string& registry : registries_) {
    const std::vector<std::string_view> parts = split(registry, ':');
    if (parts.size() > 2) continue;
    all.push_back({HostedServer::Use::registry, std::string(parts[0]),
                   parts.size() == 2 ? to_number<std::int64_t>(parts[1]).value_or(0) : 0});
  }
  return all;
}

std::optional<ServerScan::Owner> ServerScan::owner_at(const std::string& address,
                                                      std::int64_t port) const {
  for (const auto& [key, service] : services_) {
    if ((std::ranges::contains(service.addresses, address) &&
         std::ranges::contains(service.ports, port)) ||
        (node_addresses_.contains(address) && std::ranges::contains(service.node_ports, port)))
      return service.owner;
  }
  const auto found = host_ports_.find({address, port});
  return found == host_ports_.end() ? std::nullopt : std::optional(owner_of(found->second));
}

std::vector<HostedServer> ServerScan::find(const std::vector<NeededServer>& needed) const {
  std::vector<HostedServer> found;
  const auto add = [&found](HostedServer::Use use, const std::string& host, const Owner& owner,
                            std::vector<std::string> addresses = {}) {
    const auto is_same = [&](const HostedServer& each) {
      return each.use == use && each.host == host;
    };
    if (found.size() < protocol::AppReport::items_max && std::ranges::none_of(found, is_same))
      found.push_back({use, host, owner.app, std::move(addresses), owner.is_accepted});
  };
  for (const NeededServer& server : needed) {
    if (const auto host = hosts_.find(lower(server.host)); host != hosts_.end()) {
      const auto service = services_.find(host->second.service);
      const bool is_local = kube::local_zone_of(host->first) != kube::LocalZone::none;
      // Without such a Service, the Ingress only passes requests on to another machine.
      add(server.use, server.host,
          service == services_.end() ? Owner{.is_accepted = true} : service->second.owner,
          is_local ? host->second.addresses : std::vector<std::string>());
    }
    for (const std::string& address :
         server.addresses.empty() ? std::vector{server.host} : server.addresses) {
      if (const auto owner = owner_at(address, server.port ? server.port : default_registry_port))
        add(server.use, server.host, *owner);
    }
  }
  for (const auto& [key, service] : services_) {
    if (!std::ranges::contains(service.ports, name_server_port)) continue;
    for (const std::string& address : service.addresses)
      add(HostedServer::Use::name_server, address, service.owner);
  }
  for (const auto& [endpoint, app] : host_ports_) {
    if (endpoint.second == name_server_port)
      add(HostedServer::Use::name_server, endpoint.first, owner_of(app));
  }
  return found;
}

}  // namespace tripod::health
