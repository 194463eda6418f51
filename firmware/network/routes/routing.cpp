#include "firmware/network/routes/routing.h"

#include <algorithm>
#include <format>

#include "firmware/kube/nodes/fencing.h"
#include "firmware/kube/object.h"
#include "firmware/kube/volumes/replicated_volumes.h"

namespace tripod::network {
namespace {

constexpr unsigned ethernet_mtu = 1500;
constexpr unsigned veth_mtu_max = 65'535;
// Headers of IP, UDP, VXLAN and Ethernet.
constexpr unsigned tunnel_overhead_ipv4_bytes = 50;
constexpr unsigned tunnel_overhead_ipv6_bytes = 70;

const kube::Cidr* of_family(const std::vector<kube::Cidr>& addresses, int family) {
  const auto found = std::ranges::find(addresses, family, &kube::Cidr::family);
  return found == addresses.end() ? nullptr : &*found;
}

}  // namespace

NodeRecord node_record(const json::Value& node) {
  NodeRecord record{.zone = std::string(kube::label(node, "topology.kubernetes.io/zone")),
                    .is_fenced = kube::fencing::is_isolated(kube::fencing::phase_of(node)),
                    .holds_copies = kube::replicated::holds_copies(node)};
  for (const json::Value& text : items_of(node, "spec", "podCIDRs"))
    if (const auto range = kube::parse_cidr(json::as_string(text))) record.ranges.push_back(*range);
  for (const json::Value& address : items_of(node, "status", "addresses")) {
    const auto ip = kube::parse_ip(json::get_string(address, "address"));
    if (ip && json::get_string(address, "type") == "InternalIP") record.ips.push_back(*ip);
  }
  return record;
}

kube::Cidr gateway_of(const kube::Cidr& range) {
  kube::Cidr gateway = range;
  gateway.address[range.family == 4 ? 3 : 15] |= 1U;
  return gateway;
}

std::string range_text(const kube::Cidr& range) {
  return std::format("{}/{}", kube::address_text(range), range.bits);
}

unsigned mtu_of(const Options& options, std::span<const os::LocalNetwork> networks) {
  const auto own = kube::parse_ip(options.node_ips.front());
  for (const os::LocalNetwork& network : networks) {
    const auto address = kube::parse_cidr(network.address);
    if (own && address && address->address == own->address && network.mtu != 0 &&
        !kube::is_loopback(*own))
      return std::min(network.mtu, veth_mtu_max);
  }
  return ethernet_mtu;
}

os::PodRouting plan_routing(const Options& options, const NodeRecords& nodes,
                            std::span<const os::LocalNetwork> networks) {
  os::PodRouting routing;
  const auto self = nodes.find(options.node_name);
  const auto own = kube::parse_ip(options.node_ips.front());
  if (self == nodes.end() || !own) return routing;
  for (const kube::Cidr& range : self->second.ranges)
    routing.gateways.push_back(range_text(gateway_of(range)));
  routing.tunnel_address = kube::address_text(*own);
  routing.tunnel_mtu = mtu_of(options, networks) -
                       (own->family == 4 ? tunnel_overhead_ipv4_bytes : tunnel_overhead_ipv6_bytes);
  std::vector<kube::Cidr> local;
  for (const os::LocalNetwork& network : networks)
    if (const auto range = kube::parse_cidr(network.address)) local.push_back(*range);
  const auto is_near = [&local](const kube::Cidr& ip) {
    return std::ranges::any_of(local,
                               [&ip](const kube::Cidr& network) { return network.contains(ip); });
  };
  const auto is_here = [&local](const kube::Cidr& ip) {
    return kube::is_loopback(ip) || std::ranges::contains(local, ip.address, &kube::Cidr::address);
  };
  for (const auto& [name, node] : nodes) {
    // Several nodes may be on one machine.
    if (name == options.node_name || std::ranges::any_of(node.ips, is_here)) continue;
    for (const kube::Cidr& range : node.ranges) {
      const kube::Cidr* via = of_family(node.ips, range.family);
      const bool tunneled = via == nullptr || !is_near(*via) || options.tunnel == Tunnel::always;
      if (tunneled) via = of_family(node.ips, own->family);
      // A tunnel cannot carry the packets that it is made of.
      if (via == nullptr || range.contains(*via) ||
          of_family(self->second.ranges, range.family) == nullptr)
        continue;
      routing.routes.push_back({.range = range_text(range),
                                .gateway = kube::address_text(gateway_of(range)),
                                .machine = kube::address_text(*via),
                                .tunneled = tunneled});
    }
  }
  return routing;
}

}  // namespace tripod::network
