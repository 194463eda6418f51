#include "firmware/controllers/addresses/load_balancers.h"

#include "firmware/controllers/addresses/address_annotations.h"
#include "firmware/controllers/addresses/metallb.h"
#include "firmware/kube/address_leases.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::controllers {
namespace {

using kube::Cidr;
using kube::EventType;

constexpr std::string_view by_lease = "address-lease";
constexpr std::string_view by_type = "wants-pool-address";
constexpr std::string_view by_sharing_key = "sharing-key";
constexpr std::string_view by_node_address = "node-address";
constexpr std::size_t sharing_services_max = 32;  // of one address

std::vector<int> families_of(const json::Value& service) {
  std::vector<int> families;
  for (const json::Value& name : json::items_of(service, "spec", "ipFamilies")) {
    families.push_back(json::as_string(name) == "IPv6" ? 6 : 4);
  }
  return families.empty() ? std::vector{4} : families;
}

/// Nullopt: it asks for none of that family. The error is for the Service's owner to read.
Result<std::optional<Cidr>> requested_address(const json::Value& service, int family,
                                              const AddressPool& pool, const AddressUser& user_of) {
  std::string source = "spec.loadBalancerIP";
  std::string_view list = json::get_string(service, "spec", "loadBalancerIP");
  for (const std::string_view name : address_annotations) {
    if (!list.empty()) break;
    list = kube::annotation(service, name);
    source = std::format("annotation {}:", name);
  }
  if (list.empty()) return std::nullopt;
  for (const std::string_view asked : split(list, ',')) {
    const auto refuse = [&](std::string_view why) {
      return fail(ErrorCode::invalid, std::format("{} {} {}", source, trim(asked), why));
    };
    const auto ip = kube::parse_ip(trim(asked));
    if (!ip || !std::ranges::contains(families_of(service), ip->family)) {
      return refuse("is no address of the Service's ipFamilies");
    }
    if (ip->family != family) continue;
    if (!pool.contains(*ip)) return refuse("is not in [services] load-balancer-pool");
    if (const std::string user = user_of(*ip); !user.empty()) return refuse("is used by " + user);
    return ip;
  }
  return std::nullopt;
}

/// An annotation that cannot be honoured is only a warning for a Service that has an address.
Result<Cidr> choose_address(const json::Value& service, int family, const AddressPool& pool,
                            const AddressUser& user_of, std::span<const Cidr> shared,
                            std::vector<Error>& warnings) {
  const auto requested = requested_address(service, family, pool, user_of);
  if (requested && *requested) return **requested;
  if (!requested && !json::get_string(service, "spec", "loadBalancerIP").empty())
    return std::unexpected(requested.error());
  for (const std::string_view text : kube::pool_addresses_of(service)) {
    const auto ip = kube::parse_ip(text);
    if (!ip || ip->family != family || !pool.contains(*ip) || !user_of(*ip).empty()) continue;
    if (!requested) warnings.push_back(requested.error());
    return *ip;
  }
  if (!requested) {
    // Release 0.3.0 has given an address to the Services with the other annotations.
    const auto is_binding = [&](std::string_view name) {
      return name.starts_with("metallb.") && !kube::annotation(service, name).empty();
    };
    if (std::ranges::any_of(address_annotations, is_binding))
      return std::unexpected(requested.error());
    warnings.push_back(requested.error());
  }
  for (const Cidr& ip : shared)
    if (ip.family == family && pool.contains(ip) && user_of(ip).empty()) return ip;
  const auto free = pool.first_free(family, [&](const Cidr& ip) { return !user_of(ip).empty(); });
  if (free) return *free;
  return fail(pool.has_family(family) ? ErrorCode::exhausted : ErrorCode::unsupported,
              std::format("[services] load-balancer-pool has no {}IPv{} address",
                          pool.has_family(family) ? "free " : "", family));
}

kube::Store& lease_store(Hub& hub) {
  kube::Informer::Options options;
  options.ns = kube::address_lease_namespace;
  options.label_selector = kube::address_lease_label;
  return hub.informer(kube::resources::leases, std::move(options)).store();
}

}  // namespace

Decision assign_addresses(const json::Value& service, const AddressPool& pool,
                          const AddressUser& user_of, std::span<const Cidr> shared) {
  Decision decision;
  std::vector<std::string> ips;
  std::vector<Error> errors;
  for (const int family : families_of(service)) {
    if (const auto ip = choose_address(service, family, pool, user_of, shared, errors)) {
      ips.push_back(kube::address_text(*ip));
    } else {
      errors.push_back(ip.error());
    }
  }
  for (const Error& error : errors) {
    // A pool of one family is enough for a Service of two.
    if (error == ErrorCode::unsupported && !ips.empty()) continue;
    decision.notes.push_back(note(kube::resources::services, service, EventType::warning,
                                  "AllocationFailed", error.message));
  }
  if (std::ranges::equal(ips, kube::pool_addresses_of(service))) return decision;
  json::Value updated = service;
  json::set(updated, {"status", "loadBalancer"}, json::Object());
  for (const std::string& ip : ips) {
    json::ensure_array(updated, {"status", "loadBalancer", "ingress"})
        .push_back(json::Object{{"ip", ip}, {"ipMode", "VIP"}});
  }
  decision.writes.push_back(update_status(kube::resources::services, std::move(updated)));
  if (!ips.empty()) {
    decision.notes.push_back(note(kube::resources::services, service, EventType::normal,
                                  "IPAllocated", "Assigned " + join(ips, ", ")));
  }
  return decision;
}

LoadBalancerController::LoadBalancerController(Hub& hub, AddressPool pool)
    : Controller(hub, "service", "service-controller"),
      pool_(std::move(pool)),
      services_(hub.informer(kube::resources::services).store()),
      nodes_(hub.informer(kube::resources::nodes).store()),
      leases_(lease_store(hub)) {
  using Values = std::vector<std::string>;
  services_.add_index(std::string(by_lease), kube::index_by_address_lease);
  services_.add_index(std::string(by_type), [](const json::Value& service, Values& out) {
    if (kube::wants_pool_address(service)) out.emplace_back();
  });
  services_.add_index(std::string(by_sharing_key), [](const json::Value& service, Values& out) {
    if (!sharing_key(service).empty() && !kube::pool_addresses_of(service).empty())
      out.emplace_back(sharing_key(service));
  });
  nodes_.add_index(std::string(by_node_address), [](const json::Value& node, Values& out) {
    for (const json::Value& address : json::items_of(node, "status", "addresses")) {
      out.emplace_back(json::get_string(address, "address"));
    }
  });
  services_.add_handler([this](const kube::Change& change) { on_service(change); });
  leases_.add_handler([this](const kube::Change& change) {
    if (!change.before || !change.now) queue().add(std::string(kube::name_of(change.latest())));
  });
}

void LoadBalancerController::on_service(const kube::Change& change) {
  using Addresses = std::vector<std::string_view>;
  const Addresses now = change.now ? kube::pool_addresses_of(*change.now) : Addresses();
  if (change.now && kube::wants_pool_address(*change.now)) queue().add(kube::key_of(*change.now));
  for (const std::string_view ip : now) queue().add(kube::address_lease_name(ip));
  const auto shares = [](const kube::ObjectPtr& service) {
    return service && !sharing_key(*service).empty();
  };
  for (const std::string_view ip :
       change.before ? kube::pool_addresses_of(*change.before) : Addresses()) {
    if (std::ranges::contains(now, ip) && !shares(change.before) && !shares(change.now)) continue;
    queue().add(kube::address_lease_name(ip));
    // Others may wait for the address, or for a port of it.
    for (const kube::ObjectPtr& other : services_.by_index(by_type, "")) {
      queue().add(kube::key_of(*other));
    }
  }
}

/// In the pool, or it was when its Lease was made.
bool LoadBalancerController::is_ours(std::string_view ip) const {
  const auto parsed = kube::parse_ip(ip);
  return (parsed && pool_.contains(*parsed)) ||
         leases_.contains(
             kube::make_key(kube::address_lease_namespace, kube::address_lease_name(ip)));
}

std::string LoadBalancerController::user_of(const Cidr& ip, const json::Value& asker) const {
  const std::string text = kube::address_text(ip);
  if (const auto nodes = nodes_.by_index(by_node_address, text); !nodes.empty()) {
    return std::format("node {}", kube::name_of(*nodes.front()));
  }
  // Of two Services that both have it, as after a restore of one of them, the older keeps it.
  const bool has_it = std::ranges::contains(kube::pool_addresses_of(asker), text);
  const auto age = [](const json::Value& service) {
    return std::pair(kube::created_at(service), kube::key_of(service));
  };
  std::size_t sharing = 0;
  for (const kube::ObjectPtr& other :
       services_.by_index(by_lease, kube::address_lease_name(text))) {
    if (has_it && age(*other) >= age(asker)) continue;
    if (const auto conflict = sharing_conflict(asker, *other))
      return "Service " + kube::key_of(*other) + *conflict;
    if (++sharing == sharing_services_max)
      return std::format("{} Services, the most that can share one", sharing);
  }
  return {};
}

Decision LoadBalancerController::reconcile(const std::string& key, WallTime) {
  if (!key.contains('/')) return keep_lease(key);
  const kube::ObjectPtr service = services_.get(key);
  if (!service || !kube::wants_pool_address(*service)) return {};
  // Somebody else has written the status: another load balancer runs in this cluster.
  if (!json::items_of(*service, "status", "loadBalancer", "ingress").empty() &&
      std::ranges::none_of(kube::pool_addresses_of(*service),
                           [&](std::string_view ip) { return is_ours(ip); })) {
    return {};
  }
  std::vector<Cidr> shared;
  if (kube::pool_addresses_of(*service).empty()) {
    for (const kube::ObjectPtr& other : services_.by_index(by_sharing_key, sharing_key(*service))) {
      for (const std::string_view text : kube::pool_addresses_of(*other))
        if (const auto ip = kube::parse_ip(text); ip && !std::ranges::contains(shared, *ip))
          shared.push_back(*ip);
    }
  }
  return assign_addresses(
      *service, pool_, [&](const Cidr& ip) { return user_of(ip, *service); }, shared);
}

Decision LoadBalancerController::keep_lease(const std::string& name) const {
  bool is_needed = false;
  for (const kube::ObjectPtr& service : services_.by_index(by_lease, name)) {
    for (const std::string_view ip : kube::pool_addresses_of(*service)) {
      is_needed = is_needed || (kube::address_lease_name(ip) == name && is_ours(ip));
    }
  }
  Decision decision;
  const kube::ObjectPtr lease = leases_.get(kube::make_key(kube::address_lease_namespace, name));
  if (lease && !is_needed && !kube::is_deleting(*lease)) {
    decision.writes.push_back(remove(kube::resources::leases, *lease));
  } else if (!lease && is_needed) {
    json::Value made = kube::make_object({"coordination.k8s.io", "v1", "Lease"},
                                         kube::address_lease_namespace, name);
    kube::set_label(made, kube::address_lease_label, "");
    decision.writes.push_back(create(kube::resources::leases, std::move(made)));
  }
  return decision;
}

MissingPoolController::MissingPoolController(Hub& hub)
    : Controller(hub, "service", "service-controller"),
      services_(hub.informer(kube::resources::services).store()) {
  services_.add_handler([this](const kube::Change& change) {
    if (change.now && kube::wants_pool_address(*change.now)) queue().add(kube::key_of(*change.now));
  });
}

Decision MissingPoolController::reconcile(const std::string& key, WallTime now) {
  const kube::ObjectPtr service = services_.get(key);
  if (!service || !kube::wants_pool_address(*service) ||
      !json::items_of(*service, "status", "loadBalancer", "ingress").empty())
    return {};
  const Duration left = time_until(kube::created_at(*service).value_or(WallTime()) + delay, now);
  if (left > Duration()) return {.again_after = left};
  // Repeated before the event expires.
  return {.notes = {note(kube::resources::services, *service, EventType::warning, "NoAddressPool",
                         "No address is assigned: set [services] load-balancer-pool in tripod.ini, "
                         "or install a load balancer")},
          .again_after = std::chrono::minutes(50)};
}

}  // namespace tripod::controllers
