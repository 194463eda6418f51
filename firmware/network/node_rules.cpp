#include "firmware/network/node_rules.h"

#include <format>

#include "firmware/kube/volumes/replicated_volumes.h"
#include "firmware/network/filter/dns_rules.h"
#include "firmware/network/services/service_rules.h"

namespace tripod::network {
namespace {

using filter::Do;
using filter::Field;
using filter::Hook;
using filter::Is;
using filter::Jump;

class Builder {
 public:
  Builder(filter::Family family, const NodeRulesInput& input) : family_(family), input_(input) {}

  Ruleset build() && {
    add_sets();
    add_guards();
    add_frontends();
    add_masquerade();
    add_fences();
    add_replication_guards();
    for (const kube::Cidr& gateway : input_.dns_gateways)
      if (is_own(gateway)) add_dns_rules(gateway, out_);
    return std::move(out_);
  }

 private:
  bool is_own(const kube::Cidr& address) const { return family_of(address) == family_; }

  void add_sets() {
    filter::Set& pods = out_.sets["local-pods"] = {.key = {Field::source}};
    filter::Set& hairpins = out_.sets["hairpins"] = {.key = {Field::source, Field::destination}};
    for (const kube::Cidr& ip : input_.pod_ips) {
      if (!is_own(ip)) continue;
      pods.elements[bytes_of(ip)];
      hairpins.elements[bytes_of(ip) + bytes_of(ip)];
    }
    filter::Set& nodes = out_.sets["nodes"] = {.key = {Field::source}};
    for (const auto& [name, node] : input_.nodes) {
      for (const kube::Cidr& ip : node.ips)
        if (is_own(ip)) nodes.elements[bytes_of(ip)];
      for (const kube::Cidr& range : node.ranges) {
        if (!is_own(range)) continue;
        range_lengths_.insert(range.bits);
        filter::Set& ranges = out_.sets[std::format("pod-ranges-{}", range.bits)];
        ranges.key = {Field::source};
        ranges.elements[filter::masked(bytes_of(range), range.bits)];
      }
    }
  }

  /// Does `action` where that address is a pod's, on whichever node.
  void if_pod(Field field, const filter::Statement& action,
              std::vector<filter::Rule>& rules) const {
    for (const unsigned bits : range_lengths_)
      rules.push_back(
          {filter::InSet{{field}, std::format("pod-ranges-{}", bits), false, bits}, action});
    rules.push_back({filter::InSet{{field}, "local-pods"}, action});
  }

  void add_guards() {
    out_.chains["arrival"] = {
        Hook::arrival, {{filter::FromInterface{std::string(os::wire_prefix)}, Jump{"from-wire"}}}};
    out_.chains["from-wire"].rules = {
        {Is::spoofed, Do::drop}, {in_range(Field::destination, loopback_of(family_)), Do::drop}};
    for (const kube::Cidr& range : input_.own_ranges) {
      if (is_own(range))
        out_.chains["arrival"].rules.push_back(
            {in_range(Field::source, range), Is::spoofed, Do::drop});
    }
    // Whoever may send into the tunnel can send as any pod.
    if (!input_.tunnel) return;
    const filter::InRange port = has_port(os::tunnel_port, os::tunnel_port);
    out_.chains["input"] = {
        Hook::input,
        {{has_protocol(udp), port, filter::InSet{{Field::source}, "nodes", true}, Do::drop}}};
  }

  /// A pod that has been replaced must not reach others when its node comes back.
  void add_fences() {
    for (const auto& [name, node] : input_.nodes) {
      for (const kube::Cidr& range : node.ranges) {
        if (node.is_fenced && is_own(range) && !std::ranges::contains(input_.own_ranges, range))
          out_.chains["arrival"].rules.push_back({in_range(Field::source, range), Do::drop});
      }
    }
  }

  void add_replication_guards() {
    filter::Set boards{.key = {Field::source}};
    for (const auto& [name, node] : input_.nodes) {
      for (const kube::Cidr& ip : node.ips)
        if (node.holds_copies && is_own(ip)) boards.elements[bytes_of(ip)];
    }
    if (boards.elements.empty()) return;
    out_.sets["storage-nodes"] = std::move(boards);
    constexpr std::uint16_t first = kube::replicated::first_port;
    const filter::Rule guard{has_protocol(tcp),
                             has_port(first, first + kube::replicated::volumes_max - 1),
                             filter::InSet{{Field::destination}, "storage-nodes"},
                             filter::InSet{{Field::source}, "storage-nodes", true}, Do::drop};
    out_.chains["input"].hook = Hook::input;
    out_.chains["input"].rules.push_back(guard);
    // Before a pod's connection gets this node's address.
    std::vector<filter::Rule>& leaving = out_.chains["postrouting"].rules;
    leaving.insert(leaving.begin(), guard);
    // No hostPort or external IP takes these connections.
    for (const char* chain : {"prerouting", "output"}) {
      std::vector<filter::Rule>& rules = out_.chains[chain].rules;
      rules.insert(rules.begin(),
                   filter::Rule{guard[0], guard[1], guard[2],
                                filter::InSet{{Field::source}, "storage-nodes"}, Do::accept});
    }
  }

  void add_frontends() {
    const kube::Cidr loopback = loopback_of(family_);
    std::vector<filter::Rule> arriving{{in_range(Field::destination, loopback), Do::accept},
                                       {Jump{service_chains::source_ranges}}};
    if_pod(Field::source, Jump{"from-pod"}, arriving);
    arriving.push_back({Jump{service_chains::outside}});
    arriving.push_back({Is::to_this_machine, Jump{service_chains::outside_ports}});
    arriving.push_back({Jump{"from-others"}});
    out_.chains["prerouting"] = {Hook::translate_arriving, std::move(arriving)};
    out_.chains["output"] = {Hook::translate_own,
                             {{Jump{service_chains::source_ranges}}, {Jump{"from-others"}}}};
    out_.chains["from-pod"].rules = {{Jump{"frontends"}}, {Do::accept}};
    // Answers must come back through this node. What comes back from the jump was not translated.
    out_.chains["from-others"].rules = {{Do::mark}, {Jump{"frontends"}}, {Do::unmark}};
    std::vector<filter::Rule>& frontends = out_.chains["frontends"].rules;
    frontends.push_back({Jump{service_chains::all}});
    if (!input_.on_loopback)
      frontends.push_back({in_range(Field::destination, loopback), Do::leave});
    frontends.push_back({Is::to_this_machine, Jump{service_chains::all_ports}});
    for (const kube::Cidr& range : input_.service_ranges)
      if (is_own(range))
        frontends.push_back({in_range(Field::destination, range), Jump{service_chains::refuse}});
  }

  void add_masquerade() {
    std::vector<filter::Rule> leaving{
        // With this node's address as their source, others' packets would get into a node's tunnel.
        {has_protocol(udp), has_port(os::tunnel_port, os::tunnel_port),
         filter::InSet{{Field::destination}, "nodes"},
         filter::InSet{{Field::source}, "nodes", true}, Do::drop},
        // A packet that goes into the tunnel passes here again, and must not have the mark then.
        {Is::marked, Do::unmark, Do::masquerade},
        {filter::InSet{{Field::source, Field::destination}, "hairpins"}, Do::masquerade}};
    for (const kube::Cidr& range : input_.own_ranges)
      if (is_own(range)) leaving.push_back({in_range(Field::source, range), Jump{"leaving-pods"}});
    out_.chains["postrouting"] = {Hook::translate_leaving, std::move(leaving)};
    std::vector<filter::Rule>& rules = out_.chains["leaving-pods"].rules;
    if_pod(Field::destination, Do::leave, rules);
    const auto multicast =
        kube::parse_cidr(family_ == filter::Family::ipv4 ? "224.0.0.0/4" : "ff00::/8");
    rules.push_back({in_range(Field::destination, *multicast, true), Do::masquerade});
  }

  filter::Family family_;
  const NodeRulesInput& input_;
  std::set<unsigned> range_lengths_;
  Ruleset out_;
};

}  // namespace

Ruleset node_rules(filter::Family family, const NodeRulesInput& input) {
  return Builder(family, input).build();
}

}  // namespace tripod::network
