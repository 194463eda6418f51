#pragma once
// What a Service or a pod's hostPort means on one node: which address and port leads to which
// endpoints. Pure. Follows "Virtual IPs and Service Proxies" of Kubernetes' documentation.

#include <chrono>
#include <functional>

#include "firmware/kube/client/objects.h"
#include "firmware/network/filter/rule_budget.h"
#include "firmware/network/filter/ruleset.h"

namespace tripod::network {

/// Whose connections a frontend is for.
enum class Clients : std::uint8_t {
  /// Everybody's. Those that do not come from a pod get the node's address as their source.
  all,
  /// Those from other machines; they keep their source. Goes before `all`, and counts
  /// only while its owner has the frontend for `all`, too.
  outside,
};

struct FrontendKey {
  filter::Family family = filter::Family::ipv4;
  Clients clients = Clients::all;
  Bytes address;  // empty: every address of the node
  std::uint8_t protocol = tcp;
  std::uint16_t port = 0;
  auto operator<=>(const FrontendKey&) const = default;
};

struct Endpoint {
  Bytes address;
  std::uint16_t port = 0;
  auto operator<=>(const Endpoint&) const = default;
};

struct Backends {
  std::vector<Endpoint> endpoints = {};  // sorted
  /// Without endpoints here, other nodes have some: packets are dropped instead of refused, so
  /// that the client's next try may reach one of those.
  bool elsewhere = false;
  std::chrono::seconds affinity{0};  // a client keeps its endpoint so long
  /// Only clients in these ranges are served; nothing: all are.
  std::optional<std::vector<kube::Cidr>> source_ranges = {};
  bool operator==(const Backends&) const = default;
};

/// Who has decided on a frontend's address. Of two frontends with one key, the earlier kind has it.
enum class Origin : std::uint8_t {
  api_server,     // cluster IPs and node ports
  load_balancer,  // status.loadBalancer
  user,           // external IPs and host ports
  local_names,    // DNS at the address of an Ingress
};

struct Frontend {
  FrontendKey key;
  Backends backends;
  Origin origin = Origin::api_server;
};

/// The node, as far as Services care.
struct NodeView {
  std::string name;
  std::string zone = {};
  /// Whether that node answers. If not, its endpoints are used only where there are no others.
  std::function<bool(std::string_view node)> is_alive = {};
  /// Of the node's own name server. It stands in for kube-system/kube-dns while that has no
  /// endpoints.
  std::vector<kube::Cidr> name_servers = {};
  std::vector<std::uint16_t> reserved_ports = {};  // see Options
  std::uint16_t name_server_port = 53;
};

struct ServiceFrontends {
  std::vector<Frontend> frontends;
  std::uint16_t health_check_port = 0;
  std::size_t local_endpoints = 0;  // that are ready
  std::uint64_t units = 0;          // of a RuleBudget
  std::uint64_t steps = 0;          // endpoints and ports that were looked at
  std::string left_out = {};        // for an event: "its external IPs"; empty: it is served in full
};

/// `slices`: all EndpointSlices of the Service. Ports times addresses times endpoints can be more
/// than `units_max`. Then each port gets fewer endpoints; if one each is still too much, external
/// IPs are left out, then load balancer addresses, then the last ports.
ServiceFrontends frontends_of(const json::Value& service, std::span<const kube::ObjectPtr> slices,
                              const NodeView& node,
                              std::uint64_t units_max = RuleBudget::object_units_max);

/// What a pod's hostPorts take of a RuleBudget.
std::uint64_t host_port_units(const json::Value& pod);

/// Of a pod's hostPorts. Fails on one of the reserved ports.
Result<std::vector<Frontend>> host_ports_of(const json::Value& pod, std::span<const kube::Cidr> ips,
                                            std::span<const std::uint16_t> reserved_ports);

}  // namespace tripod::network
