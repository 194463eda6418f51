#include "firmware/network/services/frontends.h"

#include <algorithm>
#include <format>
#include <set>

#include "platform/base/text.h"

namespace tripod::network {
namespace {

constexpr std::uint16_t dns_port = 53;
constexpr std::int64_t affinity_seconds_default = 10'800;

/// An endpoint as its slice describes it.
struct Candidate {
  Endpoint endpoint;
  bool ready = false;
  bool draining = false;  // serving, and terminating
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

Candidates candidates_of(const json::Value& port, int family,
                         std::span<const kube::ObjectPtr> slices, const NodeView& node) {
  Candidates all;
  for (const kube::ObjectPtr& slice : slices) {
    const auto ports = items_of(*slice, "ports");
    const auto target = std::ranges::find_if(ports, [&port](const json::Value& one) {
      return json::get_string(one, "name") == json::get_string(port, "name") &&
             protocol_of(one) == protocol_of(port) && port_number(one, "port") != 0;
    });
    if (target == ports.end()) continue;
    for (const json::Value& endpoint : items_of(*slice, "endpoints")) {
      const auto addresses = items_of(endpoint, "addresses");
      const auto ip =
          addresses.empty() ? std::nullopt : kube::parse_ip(json::as_string(addresses.front()));
      if (!ip || ip->family != family) continue;
      const std::string_view at = json::get_string(endpoint, "nodeName");
      const bool ready = condition_of(endpoint, "ready", true);
      all.push_back({.endpoint = {bytes_of(*ip), port_number(*target, "port")},
                     .ready = ready,
                     .draining = condition_of(endpoint, "serving", ready) &&
                                 condition_of(endpoint, "terminating", false),
                     .local = at == node.name,
                     .alive = at.empty() || !node.is_alive || node.is_alive(at),
                     .for_this_node = hints_at(endpoint, "forNodes", node.name),
                     .for_this_zone = hints_at(endpoint, "forZones", node.zone)});
    }
  }
  return all;
}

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
  std::erase_if(candidates, [](const Candidate& one) { return !one.ready && !one.draining; });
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

/// Makes the frontends of one port of a Service in one family.
class PortFrontends {
 public:
  PortFrontends(const json::Value& service, const json::Value& port, const kube::Cidr& cluster_ip,
                Candidates candidates, std::vector<Frontend>& out)
      : service_(service),
        port_(port),
        cluster_ip_(cluster_ip),
        candidates_(std::move(candidates)),
        out_(out) {}

  void add_all(const NodeView& node) {
    const std::uint16_t number = port_number(port_, "port");
    add(Clients::all, bytes_of(cluster_ip_), number, is_local("internalTrafficPolicy"));
    if (const std::uint16_t node_port = port_number(port_, "nodePort")) add_external({}, node_port);
    origin_ = Origin::load_balancer;
    for (const json::Value& ingress : items_of(service_, "status", "loadBalancer", "ingress")) {
      const auto ip = in_family(json::get_string(ingress, "ip"));
      if (!ip || json::get_string(ingress, "ipMode") == "Proxy") continue;
      add_external(*ip, number);
      out_.back().backends.source_ranges = source_ranges_of(service_, cluster_ip_.family);
    }
    origin_ = Origin::user;
    const bool reserved =
        protocol_of(port_) == tcp && std::ranges::contains(node.reserved_ports, number);
    for (const json::Value& text : items_of(service_, "spec", "externalIPs"))
      if (const auto ip = in_family(json::as_string(text)); ip && !reserved)
        add_external(*ip, number);
  }

 private:
  bool is_local(std::string_view policy) const {
    return json::get_string(service_, "spec", policy) == "Local";
  }

  std::optional<Bytes> in_family(std::string_view text) const {
    const auto ip = kube::parse_ip(text);
    if (!ip || ip->family != cluster_ip_.family) return std::nullopt;
    return bytes_of(*ip);
  }

  /// The frontend for all clients comes last. Pods and the node itself reach every endpoint,
  /// whatever the external policy is.
  void add_external(const Bytes& address, std::uint16_t number) {
    if (is_local("externalTrafficPolicy")) add(Clients::outside, address, number, true);
    add(Clients::all, address, number, false);
  }

  void add(Clients clients, Bytes address, std::uint16_t number, bool local_only) {
    Backends backends = choose(candidates_, local_only);
    if (json::get_string(service_, "spec", "sessionAffinity") == "ClientIP") {
      backends.affinity = std::chrono::seconds(
          json::get_int(service_, "spec", "sessionAffinityConfig", "clientIP", "timeoutSeconds")
              .value_or(affinity_seconds_default));
    }
    out_.push_back(
        {{family_of(cluster_ip_), clients, std::move(address), protocol_of(port_), number},
         std::move(backends),
         origin_});
  }

  const json::Value& service_;
  const json::Value& port_;
  kube::Cidr cluster_ip_;
  Candidates candidates_;
  Origin origin_ = Origin::api_server;  // of those that are added now
  std::vector<Frontend>& out_;
};

void stand_in_for_dns(Candidates& candidates, int family, const NodeView& node) {
  if (!choose(candidates, false).endpoints.empty()) return;
  for (const kube::Cidr& server : node.name_servers) {
    if (server.family == family)
      candidates.push_back(
          {.endpoint = {bytes_of(server), dns_port}, .ready = true, .local = true});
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
                              const NodeView& node) {
  ServiceFrontends out;
  if (json::find(service, "metadata", "labels", "service.kubernetes.io/service-proxy-name"))
    return out;
  const bool is_dns = kube::key_of(service) == "kube-system/kube-dns";
  for (const json::Value& text : items_of(service, "spec", "clusterIPs")) {
    const auto cluster_ip = kube::parse_ip(json::as_string(text));
    if (!cluster_ip) continue;  // "None"
    std::set<Bytes> local;
    for (const json::Value& port : items_of(service, "spec", "ports")) {
      Candidates candidates = candidates_of(port, cluster_ip->family, slices, node);
      for (const Candidate& one : candidates)
        if (one.local && one.ready) local.insert(one.endpoint.address);
      if (is_dns && port_number(port, "port") == dns_port)
        stand_in_for_dns(candidates, cluster_ip->family, node);
      PortFrontends(service, port, *cluster_ip, std::move(candidates), out.frontends).add_all(node);
    }
    out.local_endpoints = std::max(out.local_endpoints, local.size());
    out.health_check_port = port_number(*json::find(service, "spec"), "healthCheckNodePort");
  }
  return out;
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
