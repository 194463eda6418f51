#include "firmware/kube/ingress/local_hosts.h"

#include <algorithm>
#include <format>
#include <tuple>

#include "firmware/kube/object.h"
#include "platform/base/check.h"
#include "platform/base/text.h"
#include "platform/json/fields.h"

namespace tripod::kube {
namespace {

constexpr std::string_view host_table_key = "table.json";
constexpr std::size_t host_addresses_max = 4;

/// A test compares the console's names with management::local_names(). Browsers take their proxy
/// settings from the host wpad.
constexpr std::string_view always_reserved_hosts[] = {
    "tripod.local",   "tripod-2.local", "tripod-3.local", "tripod-4.local",
    "tripod-5.local", "tripod-6.local", "tripod-7.local", "tripod-8.local",
    "tripod-9.local", "cluster.local",  "wpad.local",     "wpad.home.arpa"};

/// ".home.arpa" of "notes.home.arpa".
std::string_view after_first_label(std::string_view host) {
  return host.substr(std::min(host.find('.'), host.size()));
}

/// The default names of boards. A certificate for one would outlast the arrival of that board.
bool is_default_board_host(std::string_view host) {
  constexpr std::string_view prefix = "board-";
  if (!host.starts_with(prefix)) return false;
  host.remove_prefix(prefix.size());
  const bool has_number = take_number<unsigned>(host).has_value();
  return has_number && (host == ".local" || host == ".home.arpa");
}

/// With the search domain home.arpa, a pod asks for github.com.home.arpa before github.com.
bool hides_public_names(std::string_view host) {
  constexpr std::string_view suffixes[] = {".com.home.arpa", ".io.home.arpa", ".net.home.arpa",
                                           ".org.home.arpa"};
  return std::ranges::any_of(suffixes,
                             [host](std::string_view each) { return host.ends_with(each); });
}

void sort_distinct_hosts(std::vector<std::string>& hosts) {
  std::ranges::sort(hosts);
  hosts.erase(std::ranges::unique(hosts).begin(), hosts.end());
}

}  // namespace

LocalZone local_zone_of(std::string_view host) {
  if (host.starts_with('.')) return LocalZone::none;
  if (after_first_label(host) == ".local") return LocalZone::mdns;
  return host.ends_with(".home.arpa") ? LocalZone::home_arpa : LocalZone::none;
}

bool hosts_overlap(std::string_view one, std::string_view other) {
  if (!one.starts_with("*.") && !other.starts_with("*.")) return one == other;
  return after_first_label(one) == after_first_label(other);
}

std::vector<std::string> ingress_hosts(const json::Value& ingress) {
  std::vector<std::string> hosts;
  for (const json::Value& rule : json::items_of(ingress, "spec", "rules"))
    hosts.emplace_back(json::get_string(rule, "host"));
  for (const json::Value& tls : json::items_of(ingress, "spec", "tls")) {
    for (const json::Value& host : json::items_of(tls, "hosts"))
      hosts.emplace_back(json::as_string(host));
  }
  std::erase(hosts, "");
  sort_distinct_hosts(hosts);
  return hosts;
}

std::vector<std::string> board_hosts(std::string_view board) {
  const std::string hostname = lower(board.substr(0, board.find('.')));
  std::vector<std::string> hosts{hostname + ".local", hostname + ".home.arpa"};
  if (local_zone_of(board) != LocalZone::none) hosts.push_back(lower(board));
  return hosts;
}

json::Value LocalHost::ingress_reference() const {
  json::Value reference = make_object({"networking.k8s.io", "v1", "Ingress"}, name_space, ingress);
  json::set(reference, {"metadata", "uid"}, json::Value(uid));
  return reference;
}

void add_host_claims(const json::Value& ingress, std::vector<LocalHost>& claims) {
  std::vector<std::string> addresses;
  for (const json::Value& each : json::items_of(ingress, "status", "loadBalancer", "ingress")) {
    const std::string_view ip = json::get_string(each, "ip");
    if (!ip.empty() && addresses.size() < host_addresses_max) addresses.emplace_back(ip);
  }
  std::ranges::stable_partition(addresses, [](const std::string& ip) { return !ip.contains(':'); });
  for (std::string& host : ingress_hosts(ingress)) {
    if (local_zone_of(host) == LocalZone::none) continue;
    claims.push_back(
        {.host = std::move(host),
         .name_space = std::string(namespace_of(ingress)),
         .ingress = std::string(name_of(ingress)),
         .uid = std::string(uid_of(ingress)),
         .addresses = addresses,
         .created = std::string(json::get_string(ingress, "metadata", "creationTimestamp"))});
  }
}

LocalHostTable LocalHostTable::from_config_map(const json::Value& config_map) {
  LocalHostTable table;
  if (const auto stored = json::parse(json::get_string(config_map, "data", host_table_key)))
    json::read_fields(*stored, table);
  std::erase_if(table.hosts,
                [](const LocalHost& each) { return local_zone_of(each.host) == LocalZone::none; });
  table.hosts.resize(std::min(table.hosts.size(), local_hosts_max));
  std::ranges::sort(table.hosts, {}, &LocalHost::host);
  return table;
}

json::Value LocalHostTable::to_data() const {
  json::Object data;
  data[host_table_key] = json::serialize(json::write_fields(*this));
  return data;
}

const LocalHost* LocalHostTable::find(std::string_view host) const {
  const auto found = std::ranges::lower_bound(hosts, host, {}, &LocalHost::host);
  return found != hosts.end() && found->host == host ? &*found : nullptr;
}

const LocalHost* LocalHostTable::match(std::string_view name) const {
  const LocalHost* exact = find(name);
  return exact != nullptr ? exact : find(std::string("*").append(after_first_label(name)));
}

bool LocalHostTable::is_owner(std::string_view name_space, std::string_view host) const {
  const LocalHost* entry = find(host);
  return entry != nullptr && entry->name_space == name_space;
}

bool LocalHostTable::is_reserved(std::string_view host) const {
  const auto overlaps = [host](std::string_view name) { return hosts_overlap(name, host); };
  return is_default_board_host(host) || std::ranges::any_of(always_reserved_hosts, overlaps) ||
         std::ranges::any_of(reserved, overlaps);
}

const LocalHost* LocalHostTable::rival_of(std::string_view name_space,
                                          std::string_view host) const {
  if (const LocalHost* entry = match(host))
    return entry->name_space == name_space ? nullptr : entry;
  if (!host.starts_with("*.")) return nullptr;
  const auto found = std::ranges::find_if(hosts, [&](const LocalHost& each) {
    return each.name_space != name_space && hosts_overlap(each.host, host);
  });
  return found == hosts.end() ? nullptr : &*found;
}

bool LocalHostTable::has_room_for(std::string_view name_space) const {
  return hosts.size() < local_hosts_max &&
         std::cmp_less(std::ranges::count(hosts, name_space, &LocalHost::name_space),
                       local_hosts_per_namespace_max);
}

std::string LocalHostTable::objection(std::string_view name_space, std::string_view host) const {
  if (is_reserved(host)) {
    return std::format("the host {} {} reserved for a board, the console or the network itself",
                       host, host.starts_with("*.") ? "covers names that are" : "is");
  }
  if (hides_public_names(host))
    return std::format("the host {} could hide names of the internet from pods", host);
  if (std::ranges::any_of(split(host, '.'),
                          [](std::string_view label) { return label.size() > 63; }))
    return std::format("the host {} has a label of more than 63 characters", host);
  if (const LocalHost* rival = rival_of(name_space, host)) {
    return std::format("the host {} {}belongs to the namespace {}", host,
                       rival->host == host ? "" : std::format("overlaps {}, which ", rival->host),
                       rival->name_space);
  }
  if (find(host) != nullptr || has_room_for(name_space)) return "";
  return std::format("the host {} exceeds the limit of {} local names in a namespace, or {} in all",
                     host, local_hosts_per_namespace_max, local_hosts_max);
}

LocalHostTable assign_local_hosts(std::vector<LocalHost> claims, std::vector<std::string> reserved,
                                  const LocalHostTable& previous) {
  std::erase_if(reserved,
                [](const std::string& name) { return local_zone_of(name) == LocalZone::none; });
  sort_distinct_hosts(reserved);
  std::ranges::sort(claims, {}, [](const LocalHost& claim) {
    return std::tie(claim.created, claim.name_space, claim.ingress, claim.host);
  });
  std::ranges::stable_partition(claims, [&](const LocalHost& claim) {
    return previous.is_owner(claim.name_space, claim.host);
  });
  LocalHostTable table{.reserved = std::move(reserved)};
  for (LocalHost& claim : claims) {
    if (!table.objection(claim.name_space, claim.host).empty()) continue;
    const auto entry = std::ranges::lower_bound(table.hosts, claim.host, {}, &LocalHost::host);
    if (entry == table.hosts.end() || entry->host != claim.host) {
      table.hosts.insert(entry, std::move(claim));
    } else if (entry->addresses.empty() && !claim.addresses.empty()) {
      CHECK(entry->name_space == claim.name_space);
      *entry = std::move(claim);
    }
  }
  CHECK(table.hosts.size() <= local_hosts_max);
  return table;
}

}  // namespace tripod::kube
