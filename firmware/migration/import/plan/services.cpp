// The addresses of Services that come from another load balancer and other ranges.

#include <algorithm>
#include <format>
#include <ranges>

#include "firmware/controllers/addresses/address_annotations.h"
#include "firmware/controllers/addresses/metallb.h"
#include "firmware/kube/address_leases.h"
#include "firmware/migration/dependencies.h"
#include "firmware/migration/import/plan/planner.h"
#include "platform/json/items.h"

namespace tripod::operations::importing {
namespace {

/// What no other Service may be given.
struct Reservations {
  std::set<std::string, std::less<>> addresses;
  std::set<std::int64_t> ports;

  void add(const json::Value& service) {
    for (const json::Value& each : json::items_of(service, "status", "loadBalancer", "ingress"))
      addresses.emplace(json::get_string(each, "ip"));
    for (const json::Value& port : json::items_of(service, "spec", "ports"))
      ports.insert(json::get_int(port, "nodePort").value_or(0));
    ports.insert(json::get_int(service, "spec", "healthCheckNodePort").value_or(0));
  }

  /// Empty if the pool has no IPv4 address left.
  std::string take_address(const controllers::AddressPool& pool) {
    const auto free = pool.first_free(
        4, [&](const kube::Cidr& ip) { return addresses.contains(kube::address_text(ip)); });
    return free ? *addresses.insert(kube::address_text(*free)).first : "";
  }
};

/// They include those of namespaces that are imported later.
Reservations saved_reservations(const Source& source) {
  Reservations saved;
  for (const json::Value& object : source.objects) {
    if (objects::kind_name(object) == "Service") saved.add(object);
  }
  return saved;
}

Reservations reservations_of(const Planner& planner) {
  const objects::ServiceAddresses& cluster = planner.target.destination.addresses;
  Reservations reserved = saved_reservations(planner.source);
  reserved.addresses.insert(cluster.node_addresses.begin(), cluster.node_addresses.end());
  for (const json::Value& service : cluster.services) reserved.add(service);
  return reserved;
}

bool has_port(const json::Value& service, std::int64_t number) {
  return std::ranges::any_of(
      json::items_of(service, "spec", "ports"),
      [&](const json::Value& port) { return json::get_int(port, "port") == number; });
}

bool asks_for_address(const json::Value& service) {
  return !json::get_string(service, "spec", "loadBalancerIP").empty() ||
         std::ranges::any_of(controllers::address_annotations, [&](std::string_view key) {
           return !kube::annotation(service, key).empty();
         });
}

bool is_in_pool(const objects::ServiceAddresses& cluster, std::string_view address) {
  const auto ip = kube::parse_ip(address);
  return ip && cluster.pool.contains(*ip) &&
         !std::ranges::contains(cluster.node_addresses, address);
}

/// Null if it is off.
json::Value* built_in_ingress(Target& target) {
  auto& services = target.destination.addresses.services;
  const auto found = std::ranges::find(services, "ingress/traefik", kube::key_of);
  return found != services.end() && target.settings["ingress.controller"] == "traefik" ? &*found
                                                                                       : nullptr;
}

/// Empty unless an ingress controller that is left out had an address that ours can take.
std::string old_ingress_address(const Planner& planner, const Reservations& taken) {
  const objects::ServiceAddresses& cluster = planner.target.destination.addresses;
  // A dashboard, such as Longhorn's, may have port 80 too.
  std::vector<const json::Value*> candidates;
  for (const int port : {443, 80}) {
    for (const PlannedObject& each : planner.plan.left_out) {
      if (objects::kind_name(each.saved) == "Service" && each.action == Action::derive &&
          has_port(each.saved, port))
        candidates.push_back(&each.saved);
    }
  }
  for (const json::Value* service : candidates) {
    for (const json::Value& ingress :
         json::items_of(*service, "status", "loadBalancer", "ingress")) {
      const std::string_view address = json::get_string(ingress, "ip");
      if (is_in_pool(cluster, address) && !taken.addresses.contains(address))
        return std::string(address);
    }
  }
  return "";
}

void assign_node_ports(PlannedObject& service, Reservations& reserved,
                       const objects::ServiceAddresses& cluster) {
  const auto saved = json::items_of(service.saved, "spec", "ports");
  for (std::size_t i = 0; i < saved.size(); ++i) {
    json::Value& port = json::ensure_array(service.object, {"spec", "ports"})[i];
    if (json::get_int(port, "nodePort") || !json::get_int(saved[i], "nodePort")) continue;
    std::int64_t number = cluster.node_port_last;
    while (reserved.ports.contains(number)) --number;
    reserved.ports.insert(number);
    json::set(port, {"nodePort"}, number);
  }
}

/// The address that an existing Service has. Empty if a saved one had it.
std::string lasting_address(const Planner& planner, const json::Value& service) {
  const Reservations saved = saved_reservations(planner.source);
  const auto present = kube::pool_addresses_of(service);
  return present.empty() || saved.addresses.contains(present.front())
             ? ""
             : std::string(present.front());
}

/// By the key of each Service that exists already. Empty for one that had none.
NameMap old_addresses(Planner& planner) {
  NameMap addresses;
  for (const PlannedObject& service : planner.plan.objects) {
    if (service.action != Action::keep || objects::kind_name(service.saved) != "Service") continue;
    std::string& old = addresses[kube::key_of(service.saved)];
    for (const std::string_view address : kube::pool_addresses_of(service.saved)) {
      if (!is_in_pool(planner.target.destination.addresses, old)) old = address;
    }
  }
  if (const json::Value* ours = built_in_ingress(planner.target))
    addresses.try_emplace(kube::key_of(*ours), old_ingress_address(planner, {}));
  return addresses;
}

/// Why the Service cannot get its old address, even if the others of `old` move. Empty if it can.
std::string obstacle_to_return(const json::Value& service, const NameMap& old,
                               const objects::ServiceAddresses& cluster) {
  const std::string& address = old.at(kube::key_of(service));
  if (!is_in_pool(cluster, address)) return "the pool does not offer";
  for (const json::Value& other : cluster.services) {
    if ((!old.contains(kube::key_of(other)) || asks_for_address(other)) &&
        std::ranges::contains(kube::pool_addresses_of(other), address) &&
        controllers::sharing_conflict(service, other).has_value())
      return kube::key_of(other) + " has";
  }
  return "";
}

/// With this field, unlike the annotations, a Service gives up its address while it waits for the
/// other one. So two can swap theirs.
std::string address_command(const json::Value& service, std::string_view address) {
  return std::format(R"(kubectl patch service -n {} {} -p '{{"spec":{{"loadBalancerIP":"{}"}}}}')",
                     kube::namespace_of(service), kube::name_of(service), address);
}

}  // namespace

json::Value load_balancer_status(std::string_view address) {
  json::Value status;
  json::ensure_array(status, {"loadBalancer", "ingress"})
      .push_back(json::Object{{"ip", address}, {"ipMode", "VIP"}});
  return status;
}

void plan_ingress_address(Planner& planner) {
  objects::ServiceAddresses& cluster = planner.target.destination.addresses;
  json::Value* ours = built_in_ingress(planner.target);
  // Once it serves something, names point to its address.
  if (ours == nullptr || asks_for_address(*ours) || !planner.target.ingresses.empty()) return;
  Reservations taken;
  for (const json::Value& service : cluster.services) {
    if (&service != ours) taken.add(service);
  }
  std::string address = old_ingress_address(planner, taken);
  if (address.empty()) address = lasting_address(planner, *ours);
  if (address.empty()) address = reservations_of(planner).take_address(cluster.pool);
  if (address.empty() || std::ranges::contains(kube::pool_addresses_of(*ours), address)) return;
  json::set(*ours, {"status"}, load_balancer_status(address));
  planner.plan.ingress_address = address;
}

std::vector<std::string> adapt_service(Planner& planner, json::Value& service) {
  const objects::ServiceAddresses& cluster = planner.target.destination.addresses;
  std::vector<std::string> notes;
  // Only the old cluster's cloud controller would remove it.
  kube::remove_finalizer(service, "service.kubernetes.io/load-balancer-cleanup");
  if (const std::string_view name = json::get_string(service, "spec", "loadBalancerClass");
      migration::is_replaced_balancer_class(name)) {
    notes.push_back(
        record_change(planner, service, std::format("it loses its loadBalancerClass {}", name)));
    json::erase(service, {"spec", "loadBalancerClass"});
  }
  const auto is_out_of_range = [&](const json::Value& address) {
    const auto ip = kube::parse_ip(json::as_string(address));
    return ip && std::ranges::none_of(cluster.cluster_ranges,
                                      [&](const kube::Cidr& range) { return range.contains(*ip); });
  };
  if (std::ranges::any_of(json::items_of(service, "spec", "clusterIPs"), is_out_of_range)) {
    notes.emplace_back(
        "it gets a new cluster IP, because the old one is outside the cluster's range");
    json::erase(service, {"spec", "clusterIP"});
    json::erase(service, {"spec", "clusterIPs"});
    if (json::get_string(service, "spec", "ipFamilyPolicy") == "PreferDualStack")
      json::erase(service, {"spec", "ipFamilies"});
  }
  if (kube::wants_pool_address(service) && !cluster.pool.has_family(4) &&
      !cluster.pool.has_family(6))
    notes.emplace_back(
        "it loses its load balancer address, unless services.load-balancer-pool is set before the "
        "import");
  return notes;
}

void assign_new_addresses(Planner& planner) {
  const objects::Destination& destination = planner.target.destination;
  Reservations reserved = reservations_of(planner);
  for (PlannedObject& service : planner.plan.objects) {
    if (service.stage != objects::Stage::services || !service.is_wanted()) continue;
    assign_node_ports(service, reserved, destination.addresses);
    if (kube::wants_pool_address(service.object) && has_port(service.object, 53))
      planner.plan.warnings.push_back(
          std::format("if {} is your network's name server, the boards can pull no image until it "
                      "runs; give them another by `tripod config set board.nameservers=ADDRESS`",
                      kube::key_of(service.saved)));
    if (asks_for_address(service.saved) && !asks_for_address(service.object))
      service.notes.push_back(
          record_change(planner, service.saved, "it no longer asks for its old address"));
    if (!kube::wants_pool_address(service.object) || !service.status.is_null() ||
        asks_for_address(service.object) || !controllers::sharing_key(service.object).empty())
      continue;
    const json::Value* existing = destination.find(service.saved);
    std::string address = existing != nullptr ? lasting_address(planner, *existing) : "";
    if (address.empty()) address = reserved.take_address(destination.addresses.pool);
    if (address.empty() && destination.addresses.pool.has_family(4))
      service.notes.emplace_back("services.load-balancer-pool has no spare address for it");
    if (address.empty()) continue;
    service.status = load_balancer_status(address);
    service.notes.push_back("its new address is " + address);
  }
}

void check_existing_addresses(Planner& planner) {
  const objects::ServiceAddresses& cluster = planner.target.destination.addresses;
  const NameMap old = old_addresses(planner);
  Reservations reserved = reservations_of(planner);
  for (const PlannedObject& object : planner.plan.objects) {
    if (object.stage == objects::Stage::services)
      reserved.add(json::Object{{"status", object.status}});
  }
  for (const json::Value& service : cluster.services) {
    const auto own = old.find(kube::key_of(service));
    if (own == old.end() || !kube::wants_pool_address(service) || asks_for_address(service))
      continue;
    const auto& [key, address] = *own;
    const auto present = kube::pool_addresses_of(service);
    if (std::ranges::contains(present, address)) continue;
    const std::string state =
        std::format("Service/{} has {}", key, present.empty() ? "no address" : present.front());
    const std::string obstacle = obstacle_to_return(service, old, cluster);
    const auto addresses = std::views::values(old);
    if (obstacle.empty()) {
      planner.plan.warnings.push_back(std::format("{} instead of {}; to get that back, run: {}",
                                                  state, address,
                                                  address_command(service, address)));
    } else if (std::ranges::find_first_of(present, addresses) != present.end()) {
      const std::string spare = reserved.take_address(cluster.pool);
      planner.plan.warnings.push_back(
          std::format("{}, the old address of another; to free it, {}", state,
                      spare.empty() ? "first enlarge services.load-balancer-pool and import again"
                                    : "run: " + address_command(service, spare)));
    } else if (!present.empty() && !address.empty()) {
      planner.plan.warnings.push_back(
          std::format("{} instead of {}, which {}", state, address, obstacle));
    }
  }
}

}  // namespace tripod::operations::importing
