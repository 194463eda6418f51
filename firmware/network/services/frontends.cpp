#include "firmware/network/services/frontends.h"

#include <algorithm>
#include <format>
#include <map>
#include <set>

#include "platform/base/text.h"

namespace tripod::network {
namespace {

constexpr std::uint16_t dns_port = 53;
constexpr std::int64_t affinity_seconds_default = 10'800;

// In units of a RuleBudget.
constexpr std::uint64_t frontend_units = 3;
constexpr std::uint64_t endpoint_units = 1;
constexpr std::uint64_t affinity_endpoint_units = 10;  // with a set and two rules of its own
constexpr std::uint64_t source_range_units = 2;
constexpr std::uint64_t one_host_port_units = 16;
/// Ports times endpoints that are looked at for one Service.
constexpr std::size_t candidates_max = 131'072;

/// An endpoint as its slice describes it.
struct Candidate {
  Endpoint endpoint;
  bool ready = false;  // else it is terminating, and still serves
  bool local = false;
  bool alive = true;
  /// Nothing: it has no such hint.
  std::optional<bool> for_this_node = {};
  std::optional<bool> for_this_zone = {};
};
using Candidates = std::vector<Candidate>;

bool condition_of(const json::Value& endpoint, std::string_view name, bool otherwise) {
  const json::Value* value = json::find(endpoint, "conditions", name);
  return value != nullptr && value->is_bool() ? value->get_bool() : otherwise;
}

std::optional<bool> hints_at(const json::Value& endpoint, std::string_view hint,
                             std::string_view name) {
  const auto hints = items_of(endpoint, "hints", hint);
  if (hints.empty()) return std::nullopt;
  return std::ranges::any_of(
      hints, [name](const json::Value& one) { return json::get_string(one, "name") == name; });
}

/// The endpoints of one slice, without ports.
Candidates candidates_of(const json::Value& slice, int family, const NodeView& node) {
  Candidates all;
  for (const json::Value& endpoint : items_of(slice, "endpoints")) {
    const auto addresses = items_of(endpoint, "addresses");
    const auto ip =
        addresses.empty() ? std::nullopt : kube::parse_ip(json::as_string(addresses.front()));
    if (!ip || ip->family != family) continue;
    const std::string_view at = json::get_string(endpoint, "nodeName");
    const bool ready = condition_of(endpoint, "ready", true);
    const bool draining =
        condition_of(endpoint, "serving", ready) && condition_of(endpoint, "terminating", false);
    if (!ready && !draining) continue;
    all.push_back({.endpoint = {bytes_of(*ip)},
                   .ready = ready,
                   .local = at == node.name,
                   .alive = at.empty() || !node.is_alive || node.is_alive(at),
                   .for_this_node = hints_at(endpoint, "forNodes", node.name),
                   .for_this_zone = hints_at(endpoint, "forZones", node.zone)});
  }
  return all;
}

/// The slices of a Service in one family, each read once. It borrows from them.
class SliceIndex {
 public:
  SliceIndex(std::span<const kube::ObjectPtr> slices, int family, const NodeView& node) {
    for (const kube::ObjectPtr& slice : slices) {
      if (json::find(*slice, "metadata", "labels", "service.kubernetes.io/headless")) continue;
      const std::size_t index = slices_.size();
      if (slices_.emplace_back(candidates_of(*slice, family, node)).empty()) continue;
      for (const json::Value& port : items_of(*slice, "ports")) {
        if (const std::uint16_t number = port_number(port, "port"))
          targets_[key_of_port(port)].try_emplace(index, number);
      }
    }
  }

  /// The first `count_max` endpoints of a port of the Service.
  Candidates find(const json::Value& port, std::size_t count_max) const {
    Candidates all;
    const auto targets = targets_.find(key_of_port(port));
    if (targets == targets_.end()) return all;
    for (const auto& [slice, number] : targets->second) {
      for (const Candidate& one : slices_[slice]) {
        if (all.size() == count_max) return all;
        all.emplace_back(one).endpoint.port = number;
      }
    }
    return all;
  }

 private:
  using PortKey = std::pair<std::string_view, std::uint8_t>;
  static PortKey key_of_port(const json::Value& port) {
    return {json::get_string(port, "name"), protocol_of(port)};
  }

  std::vector<Candidates> slices_;
  std::map<PortKey, std::map<std::size_t, std::uint16_t>> targets_;  // the port's number, by slice
};

/// Keeps those that have the property, unless none has it.
void prefer(Candidates& candidates, bool Candidate::* property) {
  if (std::ranges::any_of(candidates, property))
    std::erase_if(candidates, [property](const Candidate& one) { return !(one.*property); });
}

/// Hints count only if every endpoint has them and some endpoint is meant for this node.
bool follow_hint(Candidates& candidates, std::optional<bool> Candidate::* hint) {
  if (std::ranges::contains(candidates, std::optional<bool>(), hint) ||
      !std::ranges::contains(candidates, std::optional(true), hint))
    return false;
  std::erase_if(candidates, [hint](const Candidate& one) { return one.*hint != true; });
  return true;
}

Backends choose(Candidates candidates, bool local_only) {
  Backends backends;
  const bool any = !candidates.empty();
  if (local_only) std::erase_if(candidates, [](const Candidate& one) { return !one.local; });
  backends.elsewhere = any && candidates.empty();
  prefer(candidates, &Candidate::alive);
  prefer(candidates, &Candidate::ready);
  if (!local_only && !follow_hint(candidates, &Candidate::for_this_node))
    follow_hint(candidates, &Candidate::for_this_zone);
  // An endpoint is in two slices while it moves from one to the other.
  std::set<Endpoint> endpoints;
  for (Candidate& one : candidates) endpoints.insert(std::move(one.endpoint));
  backends.endpoints.assign(endpoints.begin(), endpoints.end());
  return backends;
}

std::optional<std::vector<kube::Cidr>> source_ranges_of(const json::Value& service, int family) {
  const auto listed = items_of(service, "spec", "loadBalancerSourceRanges");
  if (listed.empty()) return std::nullopt;
  std::vector<kube::Cidr> ranges;
  for (const json::Value& text : listed) {
    const auto range = kube::parse_cidr(trim(json::as_string(text)));
    if (range && range->family == family) ranges.push_back(*range);
  }
  return ranges;
}

/// Makes the frontends of a Service in one family, within a number of units.
class FamilyFrontends {
 public:
  FamilyFrontends(const json::Value& service, const kube::Cidr& cluster_ip, const NodeView& node,
                  ServiceFrontends& out)
      : service_(service),
        cluster_ip_(cluster_ip),
        node_(node),
        out_(out),
        ports_(items_of(service, "spec", "ports")),
        source_ranges_(source_ranges_of(service, cluster_ip.family)) {
    for (const json::Value& ingress : items_of(service, "status", "loadBalancer", "ingress")) {
      if (json::get_string(ingress, "ipMode") != "Proxy")
        add_address(json::get_string(ingress, "ip"), balanced_);
    }
    for (const json::Value& text : items_of(service, "spec", "externalIPs"))
      add_address(json::as_string(text), external_);
    if (json::get_string(service, "spec", "sessionAffinity") == "ClientIP") {
      affinity_ = std::chrono::seconds(
          json::get_int(service, "spec", "sessionAffinityConfig", "clientIP", "timeoutSeconds")
              .value_or(affinity_seconds_default));
    }
  }

  /// Leaves out addresses and ports until one endpoint for each frontend fits, and shares the rest
  /// of the units among the frontends.
  void fit(std::uint64_t units_max) {
    const auto fits = [&] { return fixed_units() + count() * units_per_endpoint() <= units_max; };
    if (!fits() && !std::exchange(external_, {}).empty()) leave_out("its external IPs");
    if (!fits() && !std::exchange(balanced_, {}).empty()) leave_out("its load balancer addresses");
    if (!fits()) {
      const std::uint64_t each = (1 + per_address()) * (frontend_units + units_per_endpoint());
      ports_ = ports_.first(std::min(ports_.size(), static_cast<std::size_t>(units_max / each)));
      leave_out(std::format("all but its first {} ports", ports_.size()));
    }
    if (ports_.empty()) return;
    endpoints_max_ =
        static_cast<std::size_t>((units_max - fixed_units()) / (count() * units_per_endpoint()));
    out_.units += fixed_units();
  }

  std::span<const json::Value> ports() const { return ports_; }

  void leave_out(std::string_view what) {
    if (!out_.left_out.contains(what))
      out_.left_out += std::format("{}{}", out_.left_out.empty() ? "" : ", ", what);
  }

  void add_port(const json::Value& port, const Candidates& candidates) {
    const bool any_local = is_local("internalTrafficPolicy") || is_local("externalTrafficPolicy");
    const Backends all = backends_of(candidates, false);
    const Backends local = any_local ? backends_of(candidates, true) : Backends();
    const auto add = [&](Clients clients, const Bytes& address, std::uint16_t number,
                         const Backends& backends, Origin origin) {
      out_.frontends.push_back(
          {{family_of(cluster_ip_), clients, address, protocol_of(port), number},
           backends,
           origin});
      out_.units += backends.endpoints.size() * units_per_endpoint();
    };
    // The frontend for all clients comes last. Pods and the node itself reach every endpoint,
    // whatever the external policy is.
    const auto add_external = [&](const Bytes& address, std::uint16_t number, Origin origin) {
      if (is_local("externalTrafficPolicy")) add(Clients::outside, address, number, local, origin);
      add(Clients::all, address, number, all, origin);
    };
    const std::uint16_t number = port_number(port, "port");
    add(Clients::all, bytes_of(cluster_ip_), number,
        is_local("internalTrafficPolicy") ? local : all, Origin::api_server);
    if (const std::uint16_t node_port = port_number(port, "nodePort"))
      add_external({}, node_port, Origin::api_server);
    for (const Bytes& address : balanced_) {
      add_external(address, number, Origin::load_balancer);
      out_.frontends.back().backends.source_ranges = source_ranges_;
    }
    if (protocol_of(port) == tcp && std::ranges::contains(node_.reserved_ports, number)) return;
    for (const Bytes& address : external_) add_external(address, number, Origin::user);
  }

 private:
  bool is_local(std::string_view policy) const {
    return json::get_string(service_, "spec", policy) == "Local";
  }

  void add_address(std::string_view text, std::vector<Bytes>& addresses) const {
    const auto ip = kube::parse_ip(text);
    if (ip && ip->family == cluster_ip_.family) addresses.push_back(bytes_of(*ip));
  }

  /// Frontends of a node port or an external address.
  std::uint64_t per_address() const { return is_local("externalTrafficPolicy") ? 2 : 1; }
  std::uint64_t units_per_endpoint() const {
    return affinity_.count() == 0 ? endpoint_units : affinity_endpoint_units;
  }
  /// Of frontends.
  std::uint64_t count() const {
    const std::uint64_t ports = ports_.size();
    const auto node_ports = static_cast<std::uint64_t>(std::ranges::count_if(
        ports_, [](const json::Value& port) { return port_number(port, "nodePort") != 0; }));
    return ports + per_address() * (node_ports + ports * (balanced_.size() + external_.size()));
  }
  /// Of all but endpoints.
  std::uint64_t fixed_units() const {
    const std::uint64_t rules = source_ranges_ ? source_ranges_->size() + 1 : 0;
    return count() * frontend_units + rules * ports_.size() * balanced_.size() * source_range_units;
  }

  Backends backends_of(const Candidates& candidates, bool local_only) {
    Backends backends = choose(candidates, local_only);
    backends.affinity = affinity_;
    if (backends.endpoints.size() > endpoints_max_) {
      backends.endpoints.resize(endpoints_max_);
      leave_out(std::format("all but {} endpoints of a port", endpoints_max_));
    }
    return backends;
  }

  const json::Value& service_;
  kube::Cidr cluster_ip_;
  const NodeView& node_;
  ServiceFrontends& out_;
  std::span<const json::Value> ports_;
  std::optional<std::vector<kube::Cidr>> source_ranges_;
  std::vector<Bytes> balanced_;  // addresses of load balancers
  std::vector<Bytes> external_;
  std::chrono::seconds affinity_{0};
  std::size_t endpoints_max_ = 0;  // of one frontend
};

void stand_in_for_dns(Candidates& candidates, int family, const NodeView& node) {
  if (!candidates.empty()) return;
  for (const kube::Cidr& server : node.name_servers) {
    if (server.family == family)
      candidates.push_back(
          {.endpoint = {bytes_of(server), node.name_server_port}, .ready = true, .local = true});
  }
}

void add_host_port(const json::Value& port, const kube::Cidr& pod_ip, std::vector<Frontend>& out) {
  const auto host_ip = kube::parse_ip(json::get_string(port, "hostIP"));
  if (host_ip && host_ip->family != pod_ip.family) return;
  const auto add = [&](Clients clients, Bytes address) {
    out.push_back({{family_of(pod_ip), clients, std::move(address), protocol_of(port),
                    port_number(port, "hostPort")},
                   {.endpoints = {{bytes_of(pod_ip), port_number(port, "containerPort")}}},
                   Origin::user});
  };
  const bool everywhere = !host_ip || kube::is_unspecified(*host_ip);
  for (const Clients clients : {Clients::outside, Clients::all})
    add(clients, everywhere ? Bytes() : bytes_of(*host_ip));
  if (everywhere && pod_ip.family == 4) add(Clients::all, bytes_of(*kube::parse_ip("127.0.0.1")));
}

}  // namespace

ServiceFrontends frontends_of(const json::Value& service, std::span<const kube::ObjectPtr> slices,
                              const NodeView& node, std::uint64_t units_max) {
  ServiceFrontends out;
  for (const std::string_view label :
       {"service.kubernetes.io/service-proxy-name", "service.kubernetes.io/headless"})
    if (json::find(service, "metadata", "labels", label)) return out;
  const bool is_dns = kube::key_of(service) == "kube-system/kube-dns";
  const auto cluster_ips = items_of(service, "spec", "clusterIPs");
  for (const json::Value& text : cluster_ips) {
    const auto cluster_ip = kube::parse_ip(json::as_string(text));
    if (!cluster_ip) continue;  // "None"
    FamilyFrontends family(service, *cluster_ip, node, out);
    family.fit(units_max / cluster_ips.size());
    const SliceIndex index(slices, cluster_ip->family, node);
    std::set<Bytes> local;
    for (const json::Value& port : family.ports()) {
      const std::size_t count_max = candidates_max / family.ports().size();
      Candidates candidates = index.find(port, count_max + 1);
      if (candidates.size() > count_max) family.leave_out("some of its endpoints");
      out.steps += candidates.size() + 1;
      for (const Candidate& one : candidates)
        if (one.local && one.ready) local.insert(one.endpoint.address);
      if (is_dns && port_number(port, "port") == dns_port)
        stand_in_for_dns(candidates, cluster_ip->family, node);
      family.add_port(port, candidates);
    }
    out.local_endpoints = std::max(out.local_endpoints, local.size());
    out.health_check_port = port_number(*json::find(service, "spec"), "healthCheckNodePort");
  }
  return out;
}

std::uint64_t host_port_units(const json::Value& pod) {
  std::uint64_t units = 0;
  for (const std::string_view list : {"initContainers", "containers"}) {
    for (const json::Value& container : items_of(pod, "spec", list)) {
      for (const json::Value& port : items_of(container, "ports"))
        if (port_number(port, "hostPort") != 0) units += one_host_port_units;
    }
  }
  return units;
}

Result<std::vector<Frontend>> host_ports_of(const json::Value& pod, std::span<const kube::Cidr> ips,
                                            std::span<const std::uint16_t> reserved_ports) {
  std::vector<Frontend> out;
  for (const std::string_view list : {"initContainers", "containers"}) {
    for (const json::Value& container : items_of(pod, "spec", list)) {
      for (const json::Value& port : items_of(container, "ports")) {
        const std::uint16_t number = port_number(port, "hostPort");
        if (number == 0) continue;
        if (protocol_of(port) == tcp && std::ranges::contains(reserved_ports, number)) {
          return fail(
              ErrorCode::denied,
              std::format(
                  "hostPort {} belongs to the control plane of this node; expected another port",
                  number));
        }
        for (const kube::Cidr& ip : ips) add_host_port(port, ip, out);
      }
    }
  }
  return out;
}

}  // namespace tripod::network
