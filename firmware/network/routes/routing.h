#pragma once
// How this node reaches the pods of the others: straight, where the other node is in one of its
// networks, and else through a tunnel. Pure.

#include <map>

#include "firmware/network/filter/ruleset.h"
#include "firmware/network/options.h"
#include "platform/os/pod_links.h"

namespace tripod::network {

/// A Node, as far as the network cares.
struct NodeRecord {
  std::vector<kube::Cidr> ranges = {};  // of its pods, the primary one first
  std::vector<kube::Cidr> ips = {};     // InternalIP
  std::string zone = {};
  bool is_fenced = false;
  bool holds_copies = false;  // of replicated volumes
  bool operator==(const NodeRecord&) const = default;
};
using NodeRecords = std::map<std::string, NodeRecord, std::less<>>;

NodeRecord node_record(const json::Value& node);

/// The first address of a range for pods is the node's own there. With the length of the range.
kube::Cidr gateway_of(const kube::Cidr& range);

/// "10.244.1.0/24".
std::string range_text(const kube::Cidr& range);

/// Of the interface that has the node's first address. Pods have it, too: the node tells them when
/// a packet is too large for a tunnel.
unsigned mtu_of(const Options& options, std::span<const os::LocalNetwork> networks);

/// Without virtual_ranges. `nodes`: all, this one included.
os::PodRouting plan_routing(const Options& options, const NodeRecords& nodes,
                            std::span<const os::LocalNetwork> networks);

}  // namespace tripod::network
