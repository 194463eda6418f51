#include "firmware/network/load_balancer/local_names.h"

#include <format>

#include "firmware/kube/address_leases.h"
#include "firmware/protocol/faults.h"
#include "platform/async/child_scope.h"

namespace tripod::network {
namespace {

constexpr Duration name_poll_interval = std::chrono::seconds(2);  // for conflicts and retries
constexpr std::string_view multicast_fault_item = "multicast DNS";

}  // namespace

LocalNames::LocalNames(Dependencies dependencies, os::World world)
    : dependencies_(std::move(dependencies)), world_(world), logger_(world.log, "network.names") {
  dependencies_.services.add_handler([this](const kube::Change& change) {
    if (!kube::pool_addresses_of(change.latest()).empty()) has_load_balancer_.notify();
  });
}

void LocalNames::set_held(const std::string& ip, bool is_held) {
  if (is_held) {
    held_.insert(ip);
  } else {
    held_.erase(ip);
  }
  changed_.notify();
}

void LocalNames::restore(json::Value config_map) {
  config_map_ = std::move(config_map);
  // After a restore of the cluster, the API has lower ones.
  json::erase(config_map_, {"metadata", "resourceVersion"});
  table_ = config_map_.is_null() ? kube::LocalHostTable()
                                 : kube::LocalHostTable::from_config_map(config_map_);
}

Task<void> LocalNames::run() {
  if (!co_await has_load_balancer_.wait()) co_return;
  kube::Informer informer(
      dependencies_.client, world_.entropy, logger_, kube::resources::config_maps,
      {.ns = std::string(kube::local_hosts_namespace),
       .field_selector = std::format("metadata.name={}", kube::local_hosts_name)});
  // The first list replaces it.
  if (!config_map_.is_null()) informer.store().put(config_map_);
  informer.store().add_handler([this](const kube::Change& change) {
    restore(change.now ? *change.now : json::Value());
    dependencies_.on_addresses();
    changed_.notify();
  });
  async::ChildScope scope(co_await async::current_scope());
  scope.spawn(informer.run());
  while (!scope.cancelled()) {
    update_addresses();
    announce();
    if (held_addresses_.empty()) {
      std::ignore = co_await changed_.wait();
    } else {
      std::ignore = co_await async::with_timeout(world_.clock, name_poll_interval, changed_.wait());
    }
  }
  held_.clear();
  announce();
  co_await scope.join();
}

void LocalNames::update_addresses() {
  std::vector<std::string> addresses;
  for (const std::string& ip : held_) {
    const auto is_there = [&ip](const kube::LocalHost& host) {
      return std::ranges::contains(host.addresses, ip);
    };
    if (std::ranges::any_of(table_.hosts, is_there)) addresses.push_back(ip);
  }
  if (addresses == held_addresses_) return;
  held_addresses_ = std::move(addresses);
  dependencies_.on_addresses();
}

void LocalNames::announce() {
  if (dependencies_.multicast == nullptr) return;
  os::MulticastNames::Entries entries;
  for (const kube::LocalHost& host : table_.hosts) {
    if (kube::local_zone_of(host.host) == kube::LocalZone::mdns && !host.addresses.empty())
      entries[host.host] = {host.addresses, held_.contains(host.addresses.front())};
  }
  report(dependencies_.multicast->publish(entries), entries);
}

void LocalNames::report(const Result<>& published, const os::MulticastNames::Entries& entries) {
  namespace faults = protocol::faults;
  const std::set<std::string> before = std::exchange(reported_, {});
  const auto warn = [&](const kube::LocalHost& host, FaultId fault, const std::string& message) {
    reported_.insert(host.uid + message);
    if (before.contains(host.uid + message)) return;
    dependencies_.events.record(kube::resources::ingresses, host.ingress_reference(),
                                kube::EventType::warning, fault.name, message);
  };
  const std::string failure = published ? "" : published.error().message;
  std::string conflicts;
  for (const auto& [name, entry] : entries) {
    if (!entry.is_held) continue;
    const kube::LocalHost& host = *table_.find(name);
    if (!published) warn(host, faults::local_name_service, failure);
    if (!dependencies_.multicast->is_taken(name)) continue;
    const std::string message = "another machine on the network has the name " + name;
    warn(host, faults::local_name_conflict, message);
    conflicts += std::format("{}Ingress {}/{}: {}", conflicts.empty() ? "" : "; ", host.name_space,
                             host.ingress, message);
  }
  logger_.set_fault(faults::local_name_service, failure, multicast_fault_item);
  logger_.set_fault(faults::local_name_conflict, conflicts, multicast_fault_item);
}

}  // namespace tripod::network
