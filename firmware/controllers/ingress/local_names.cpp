#include "firmware/controllers/ingress/local_names.h"

#include <algorithm>
#include <format>

#include "firmware/kube/address_leases.h"
#include "firmware/kube/ingress/host_claims.h"
#include "firmware/protocol/faults.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::controllers {
namespace {

constexpr Duration member_poll_interval = std::chrono::seconds(2);
/// Changes within this time become one write of the table.
constexpr Duration host_batch_delay = std::chrono::milliseconds(100);
/// The ingress controller may have to be pulled before it gives an Ingress its address.
constexpr std::chrono::minutes ingress_address_timeout{5};
constexpr std::string_view services_by_pool_ip = "local-names-address";
constexpr std::string_view services_by_dns_ip = "local-names-dns";

std::string host_table_key() {
  return kube::make_key(kube::local_hosts_namespace, kube::local_hosts_name);
}

kube::Informer::Options host_table_selection() {
  return {.ns = std::string(kube::local_hosts_namespace),
          .field_selector = std::format("metadata.name={}", kube::local_hosts_name)};
}

void index_by_pool_ip(const json::Value& service, std::vector<std::string>& out) {
  for (const std::string_view ip : kube::pool_addresses_of(service)) out.emplace_back(ip);
}

/// The addresses on the LAN at which the Service has port 53.
void index_by_dns_ip(const json::Value& service, std::vector<std::string>& out) {
  const auto is_dns = [](const json::Value& port) { return json::get_int(port, "port") == 53; };
  if (std::ranges::none_of(json::items_of(service, "spec", "ports"), is_dns)) return;
  index_by_pool_ip(service, out);
  for (const json::Value& ip : json::items_of(service, "spec", "externalIPs")) {
    if (!std::ranges::contains(out, json::as_string(ip))) out.emplace_back(json::as_string(ip));
  }
}

bool is_service_on_lan(const kube::ObjectPtr& service) {
  return service && (kube::wants_pool_address(*service) ||
                     !json::items_of(*service, "spec", "externalIPs").empty());
}

std::optional<Write> publish_host_table(const kube::LocalHostTable& table,
                                        const kube::ObjectPtr& stored) {
  json::Value object = stored
                           ? *stored
                           : kube::make_object({"", "v1", "ConfigMap"}, kube::local_hosts_namespace,
                                               kube::local_hosts_name);
  json::set(object, {"data"}, table.to_data());
  if (!stored) return create(kube::resources::config_maps, std::move(object));
  if (object == *stored) return std::nullopt;
  return update(kube::resources::config_maps, std::move(object));
}

}  // namespace

LocalNameController::LocalNameController(Hub& hub, const Config& config)
    : Controller(hub, "local_names", "local-name-controller"),
      config_(config),
      ingresses_(hub.informer(kube::resources::ingresses).store()),
      nodes_(hub.informer(kube::resources::nodes).store()),
      services_(hub.informer(kube::resources::services).store()),
      published_(hub.informer(kube::resources::config_maps, host_table_selection()).store()) {
  services_.add_index(std::string(services_by_pool_ip), index_by_pool_ip);
  services_.add_index(std::string(services_by_dns_ip), index_by_dns_ip);
  const auto enqueue = [this](const kube::Change&) {
    queue().add_after(host_table_key(), host_batch_delay);
  };
  ingresses_.add_handler(enqueue);
  published_.add_handler(enqueue);
  nodes_.add_handler([enqueue](const kube::Change& change) {
    if (!change.before || !change.now) enqueue(change);
  });
  services_.add_handler([enqueue](const kube::Change& change) {
    if (is_service_on_lan(change.before) || is_service_on_lan(change.now)) enqueue(change);
  });
  queue().add(host_table_key());
}

LocalNameController::~LocalNameController() {
  logger().set_fault(protocol::faults::local_name_conflict, "");
  logger().set_fault(protocol::faults::local_name_service, "");
}

Task<void> LocalNameController::tick() {
  std::vector<std::string> known;
  while (co_await async::sleep_for(hub().clock(), member_poll_interval)) {
    std::vector<std::string> hosts = member_hosts();
    if (hosts != known) queue().add(host_table_key());
    known = std::move(hosts);
  }
}

std::vector<std::string> LocalNameController::member_hosts() const {
  const auto* source = config_.ingress.reserved_hosts;
  return source != nullptr ? (*source)() : std::vector<std::string>();
}

std::vector<std::string> LocalNameController::reserved_hosts() const {
  std::vector<std::string> hosts = member_hosts();
  for (const std::string& node : nodes_.keys())
    std::ranges::move(kube::board_hosts(node), std::back_inserter(hosts));
  const kube::ObjectPtr stored = published_.get(host_table_key());
  const json::Object* annotations =
      stored ? json::get_object(*stored, "metadata", "annotations") : nullptr;
  if (annotations == nullptr) return hosts;
  for (const auto& each : *annotations) {
    const std::string_view key = each.key();
    if (!key.starts_with(kube::reserved_hosts_prefix)) continue;
    const std::string_view board = key.substr(kube::reserved_hosts_prefix.size());
    if (!std::ranges::contains(hosts, kube::board_hosts(board).front())) continue;  // it has left
    for (const std::string_view host : split(json::as_string(each.value()), ','))
      hosts.emplace_back(host);
  }
  return hosts;
}

bool LocalNameController::is_pool_address(const std::string& ip) const {
  return !config_.load_balancer_pool.empty() &&
         !services_.keys_by_index(services_by_pool_ip, ip).empty();
}

std::vector<kube::LocalHost> LocalNameController::claims_of(const std::string& ingress) const {
  std::vector<kube::LocalHost> claims;
  kube::add_host_claims(*ingresses_.get(ingress), claims);
  for (kube::LocalHost& claim : claims)
    std::erase_if(claim.addresses, [this](const std::string& ip) { return !is_pool_address(ip); });
  return claims;
}

Decision LocalNameController::reconcile(const std::string& key, WallTime) {
  kube::HostClaims distinct;
  for (const std::string& ingress : ingresses_.keys()) {
    for (const kube::LocalHost& claim : claims_of(ingress)) distinct.add(claim);
  }
  const std::vector<kube::LocalHost> claims = std::move(distinct).take();
  const kube::ObjectPtr stored = published_.get(key);
  const kube::LocalHostTable table = kube::assign_local_hosts(
      claims, reserved_hosts(),
      stored ? kube::LocalHostTable::from_config_map(*stored) : kube::LocalHostTable());

  Decision decision;
  if (auto write = publish_host_table(table, stored)) decision.writes.push_back(std::move(*write));
  const auto add = [](Findings& findings, const kube::LocalHost& claim, std::string message) {
    if (message.empty()) return;
    findings.emplace(kube::make_key(claim.name_space, claim.ingress),
                     Finding{claim, std::move(message)});
  };
  Findings conflicts;
  for (const kube::LocalHost& claim : claims) {
    std::string objection = table.objection(claim.name_space, claim.host);
    if (!objection.empty() && table.match(claim.host) != nullptr)
      objection += ", but its requests may go to either Ingress";
    add(conflicts, claim, std::move(objection));
  }
  report(protocol::faults::local_name_conflict, conflicts);
  Findings unserved;
  const MonotonicTime now = hub().clock().now();
  auto known = std::exchange(address_deadlines_, {});
  for (const kube::LocalHost& host : table.hosts) {
    if (host.addresses.empty()) {
      const MonotonicTime deadline =
          known.try_emplace(host.host, now + ingress_address_timeout).first->second;
      address_deadlines_[host.host] = deadline;
      if (now < deadline) {
        decision.look_again_in(deadline - now);
        continue;
      }
    }
    add(unserved, host, why_not_served(host));
  }
  report(protocol::faults::local_name_service, unserved);
  return decision;
}

std::string LocalNameController::why_not_served(const kube::LocalHost& host) const {
  if (host.addresses.empty()) {
    return std::format(
        "no ingress controller has given the host {} an address of the load balancer pool",
        host.host);
  }
  if (kube::local_zone_of(host.host) != kube::LocalZone::home_arpa) return "";
  for (const std::string& ip : host.addresses) {
    const std::vector<std::string> others = services_.keys_by_index(services_by_dns_ip, ip);
    if (others.empty()) continue;
    return std::format("the Service {} has port 53 of {}, where {} would be answered",
                       others.front(), ip, host.host);
  }
  return "";
}

void LocalNameController::report(FaultId fault, const Findings& findings) {
  std::set<std::string>& reported = reported_[fault.name];
  const std::set<std::string> before = std::exchange(reported, {});
  std::string summary;
  for (const auto& [ingress, finding] : findings) {
    if (summary.empty()) summary = std::format("Ingress {}: {}", ingress, finding.message);
    const std::string event = finding.claim.uid + finding.message;
    reported.insert(event);
    if (before.contains(event)) continue;
    hub().record(note(kube::resources::ingresses, finding.claim.ingress_reference(),
                      kube::EventType::warning, std::string(fault.name), finding.message),
                 component());
  }
  if (findings.size() > 1) summary += std::format(" (and {} more)", findings.size() - 1);
  logger().set_fault(fault, summary);
}

LocalNameRemover::LocalNameRemover(Hub& hub)
    : Controller(hub, "local_names", "local-name-controller") {
  queue().add(host_table_key());
}

Task<kube::ApiResult<>> LocalNameRemover::sync(std::string) {
  const auto stored = co_await hub().client().get(kube::resources::config_maps,
                                                  std::string(kube::local_hosts_namespace),
                                                  std::string(kube::local_hosts_name));
  if (!stored && !stored.error().is_not_found()) co_return std::unexpected(stored.error());
  Decision decision;
  if (stored) decision.writes.push_back(remove(kube::resources::config_maps, *stored));
  co_return co_await hub().execute(std::move(decision), component());
}

}  // namespace tripod::controllers
