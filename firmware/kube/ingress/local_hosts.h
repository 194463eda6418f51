#pragma once
// The hosts of Ingresses that need no domain: NAME.local, and those below home.arpa (RFC 8375).
// Each belongs to the namespace that had it first. A controller decides that and publishes the
// table in a ConfigMap, which admission, the nodes and the issuer of certificates read.
//
// Hosts are in lower case, as the API demands. A wildcard stands for exactly one label. Pure.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "platform/json/json.h"

namespace tripod::kube {

/// The ConfigMap. It exists only with [ingress] local-names.
inline constexpr std::string_view local_hosts_namespace = "kube-system";
inline constexpr std::string_view local_hosts_name = "tripod-local-names";

inline constexpr std::size_t local_hosts_max = 512;
inline constexpr std::size_t local_hosts_per_namespace_max = 256;

enum class LocalZone : std::uint8_t { none, mdns, home_arpa };

/// "a.b.local" is in none, because Linux and Windows do not ask multicast DNS for it.
LocalZone local_zone_of(std::string_view host);
/// Whether some request matches both. Either may be a wildcard.
bool hosts_overlap(std::string_view one, std::string_view other);
/// Those of its rules and of spec.tls, local or not; sorted and distinct.
std::vector<std::string> ingress_hosts(const json::Value& ingress);
/// The hosts that a board of this name reserves.
std::vector<std::string> board_hosts(std::string_view board);

/// A local host, and an Ingress that has it or asks for it.
struct LocalHost {
  std::string host;
  std::string name_space;
  std::string ingress = {};
  std::string uid = {};
  /// From the status of the Ingress, IPv4 first. The holder of the first one announces the host.
  std::vector<std::string> addresses = {};
  std::string created = {};  // the Ingress's creationTimestamp; not stored

  /// As much of the Ingress as an event needs.
  json::Value ingress_reference() const;
  static void fields(auto& self, auto visit) {
    visit("host", self.host);
    visit("namespace", self.name_space);
    visit("ingress", self.ingress);
    visit("uid", self.uid);
    visit("addresses", self.addresses);
  }
};

/// Appends the local hosts that the Ingress asks for.
void add_host_claims(const json::Value& ingress, std::vector<LocalHost>& claims);

struct LocalHostTable {
  /// Of the boards and the API. The console's names and cluster.local are reserved in any case.
  std::vector<std::string> reserved = {};
  std::vector<LocalHost> hosts = {};  // sorted by host

  /// Empty if the ConfigMap cannot be read. It skips hosts that are not local.
  static LocalHostTable from_config_map(const json::Value& config_map);
  /// The `data` of the ConfigMap.
  json::Value to_data() const;

  /// The entry with exactly this host, or null.
  const LocalHost* find(std::string_view host) const;
  /// The same, or else the wildcard that matches the name.
  const LocalHost* match(std::string_view name) const;
  bool is_owner(std::string_view name_space, std::string_view host) const;
  /// Also true for a wildcard that matches a reserved name.
  bool is_reserved(std::string_view host) const;
  /// An entry of another namespace that overlaps the host, or null.
  const LocalHost* rival_of(std::string_view name_space, std::string_view host) const;
  bool has_room_for(std::string_view name_space) const;
  /// Why the namespace cannot have the host, as a sentence for users. Empty if it can.
  std::string objection(std::string_view name_space, std::string_view host) const;

  static void fields(auto& self, auto visit) {
    visit("reserved", self.reserved);
    visit("hosts", self.hosts);
  }
};

/// A namespace keeps what it has in `previous` for as long as it claims it. Other hosts go to the
/// oldest Ingress. Of a namespace's Ingresses with one host, the oldest with an address counts.
LocalHostTable assign_local_hosts(std::vector<LocalHost> claims, std::vector<std::string> reserved,
                                  const LocalHostTable& previous);

}  // namespace tripod::kube
