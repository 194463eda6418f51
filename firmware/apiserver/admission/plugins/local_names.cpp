// LocalNames. An ingress controller routes whatever is stored, so a host that belongs to another
// namespace, a board or the console is refused here (firmware/kube/ingress/local_hosts.h).

#include <algorithm>
#include <format>

#include "firmware/apiserver/admission/plugins/plugins.h"
#include "firmware/apiserver/admission/plugins/traefik_rule.h"
#include "firmware/kube/ingress/host_claims.h"
#include "firmware/kube/object.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::apiserver::admission {
namespace {

constexpr kube::GroupResource ingress_resource{"networking.k8s.io", "ingresses"};
constexpr kube::GroupResource traefik_http_routes{"traefik.io", "ingressroutes"};
constexpr kube::GroupResource traefik_tcp_routes{"traefik.io", "ingressroutetcps"};
constexpr auto shortest_rule = std::ssize(std::string_view("Host(`a.local`)"));
constexpr std::size_t host_warnings_max = 8;

bool is_gateway_route(const Write& write) {
  constexpr std::string_view routes[] = {"httproutes", "grpcroutes", "tlsroutes"};
  return std::ranges::any_of(routes, [&](std::string_view resource) {
    return write.is_of({"gateway.networking.k8s.io", resource});
  });
}

/// Sorted.
std::vector<std::string> routed_hosts(const Write& write, const json::Value& object) {
  if (write.is_of(ingress_resource)) return kube::ingress_hosts(object);
  std::vector<std::string> hosts;
  for (const json::Value& host : json::items_of(object, "spec", "hostnames"))
    hosts.push_back(lower(json::as_string(host)));
  for (const json::Value& route : json::items_of(object, "spec", "routes"))
    std::ranges::move(parse_traefik_rule(json::get_string(route, "match")).hosts,
                      std::back_inserter(hosts));
  std::ranges::sort(hosts);
  hosts.erase(std::ranges::unique(hosts).begin(), hosts.end());
  return hosts;
}

/// Traefik prefers the longer rule, unless an annotation sets the priority. With either annotation
/// below, a rule without a host can take every request of the rules that have one.
std::string why_it_outranks_hosts(const json::Value& ingress) {
  constexpr std::string_view priority = "traefik.ingress.kubernetes.io/router.priority";
  constexpr std::string_view matcher = "traefik.ingress.kubernetes.io/router.pathmatcher";
  const auto has_host = [](const json::Value& rule) {
    return !json::get_string(rule, "host").empty();
  };
  if (std::ranges::all_of(json::items_of(ingress, "spec", "rules"), has_host)) return "";
  bool may_outrank = false;
  // Traefik reads the names of its annotations in any case.
  if (const json::Object* annotations = json::get_object(ingress, "metadata", "annotations")) {
    for (const auto& each : *annotations) {
      const std::string key = lower(each.key());
      const std::string_view value = json::as_string(each.value());
      if (key == priority)
        may_outrank |= to_number<std::int64_t>(value).value_or(shortest_rule) >= shortest_rule;
      if (key == matcher) may_outrank |= value != "Path" && value != "PathPrefix";
    }
  }
  if (!may_outrank) return "";
  return std::format(
      "a rule without a host can take the requests for the local names of other namespaces if "
      "Traefik's router.priority is above {} or its router.pathmatcher is a pattern",
      shortest_rule - 1);
}

/// The same for an IngressRoute. Without a priority, that of a route is the length of its rule.
std::string why_route_outranks_hosts(const json::Value& object) {
  for (const json::Value& route : json::items_of(object, "spec", "routes")) {
    const TraefikRule rule = parse_traefik_rule(json::get_string(route, "match"));
    const std::int64_t priority = json::get_int(route, "priority").value_or(0);
    if (rule.is_limited_to_hosts || (priority == 0 ? rule.is_plain_path : priority < shortest_rule))
      continue;
    return std::format(
        "a rule that Host() does not limit can take the requests for the local names of other "
        "namespaces unless its route has a priority from 1 to {}",
        shortest_rule - 1);
  }
  return "";
}

kube::LocalHostTable published_host_table(Cluster& cluster) {
  const json::Value* stored =
      cluster.expect({"", "configmaps"}, kube::local_hosts_namespace, kube::local_hosts_name);
  if (stored != nullptr) return kube::LocalHostTable::from_config_map(*stored);
  kube::LocalHostTable table;  // the leader of the controllers does not have the setting yet
  for (const json::Value* node : cluster.list(nodes, {}))
    std::ranges::move(kube::board_hosts(kube::name_of(*node)), std::back_inserter(table.reserved));
  return table;
}

/// With the changes that the controller has not seen yet. It reads every Ingress.
kube::LocalHostTable current_host_table(Cluster& cluster, const kube::LocalHostTable& published) {
  kube::HostClaims distinct;
  for (const json::Value* ingress : cluster.list(ingress_resource, {})) {
    std::vector<kube::LocalHost> claims;
    kube::add_host_claims(*ingress, claims);
    for (const kube::LocalHost& claim : claims) distinct.add(claim);
  }
  return kube::assign_local_hosts(std::move(distinct).take(), published.reserved, published);
}

std::string host_objection(const Write& write, const kube::LocalHostTable& table,
                           std::string_view host) {
  if (!is_gateway_route(write) || !host.starts_with("*."))
    return table.objection(write.name_space, host);
  // A wildcard of Gateway API stands for any number of labels.
  for (const kube::LocalHost& each : table.hosts) {
    if (each.name_space != write.name_space && each.host.ends_with(host.substr(1)))
      return table.objection(write.name_space, each.host);
  }
  return table.objection(write.name_space, host == "*.arpa" ? "*.home.arpa" : host);
}

kube::Outcome<> check_host_owners(Write& write, std::vector<std::string> hosts,
                                  std::vector<std::string>& warnings) {
  std::erase_if(hosts, [](const std::string& host) {
    return kube::local_zone_of(host) == kube::LocalZone::none && host != "*.arpa";
  });
  if (hosts.empty()) return {};
  const auto before = write.old ? routed_hosts(write, *write.old) : std::vector<std::string>();
  if (hosts.size() > std::max(kube::local_hosts_per_namespace_max, before.size())) {
    return write.refuse(std::format("it has {} local names, and a namespace may have {}",
                                    hosts.size(), kube::local_hosts_per_namespace_max));
  }
  kube::LocalHostTable table = published_host_table(write.cluster);
  const auto is_settled = [&](const std::string& host) {
    return table.is_owner(write.name_space, host) || std::ranges::binary_search(before, host);
  };
  if (!std::ranges::all_of(hosts, is_settled)) table = current_host_table(write.cluster, table);
  for (const std::string& host : hosts) {
    std::string objection = host_objection(write, table, host);
    if (objection.empty()) {
      if (!write.is_of(ingress_resource) && table.match(host) == nullptr)
        warnings.push_back(std::format("the host {} is announced only if an Ingress has it", host));
      if (table.find(host) != nullptr) continue;
      // It counts against the limit of the next one.
      table.hosts.insert(std::ranges::lower_bound(table.hosts, host, {}, &kube::LocalHost::host),
                         {host, std::string(write.name_space)});
    } else if (std::ranges::binary_search(before, host)) {
      warnings.push_back(std::move(objection));
    } else {
      // The cache may still have an Ingress that was deleted through another server.
      const kube::LocalHost* rival = table.rival_of(write.name_space, host);
      if (rival && !write.cluster.is_confirmed(ingress_resource, rival->ingress_reference()))
        return {};
      return write.refuse(objection + "; choose another host");
    }
  }
  return {};
}

}  // namespace

kube::Outcome<> check_local_names(Write& write) {
  const bool is_ingress = write.is_of(ingress_resource);
  const bool is_route = is_gateway_route(write) || write.is_of(traefik_http_routes) ||
                        write.is_of(traefik_tcp_routes);
  if (write.operation == Operation::remove || !(is_ingress || is_route)) return {};
  std::vector<std::string> hosts = routed_hosts(write, write.object);
  std::vector<std::string> warnings;
  for (const std::string& host : hosts) {
    if (!is_ingress || !host.ends_with(".local")) continue;
    if (kube::local_zone_of(host) == kube::LocalZone::none) {
      warnings.push_back(std::format(
          "the host {} is not announced, because only names of the form NAME.local are", host));
    } else if (!write.has_local_names) {
      warnings.push_back(std::format(
          "the host {} is not announced, because the setting ingress.local-names is off", host));
    }
  }
  if (write.has_local_names) {
    if (std::string why = is_ingress ? why_it_outranks_hosts(write.object) : ""; !why.empty()) {
      if (!write.old || why_it_outranks_hosts(*write.old).empty())
        return write.refuse(why + "; give the rule a host");
      warnings.push_back(std::move(why));
    }
    // Only a warning: such rules are common, and the role `edit` cannot write IngressRoutes.
    if (write.is_of(traefik_http_routes)) {
      if (std::string why = why_route_outranks_hosts(write.object); !why.empty())
        warnings.push_back(std::move(why));
    }
    TRY(check_host_owners(write, std::move(hosts), warnings));
  }
  if (write.cluster.lacks()) return {};
  warnings.resize(std::min(warnings.size(), host_warnings_max));
  std::ranges::move(warnings, std::back_inserter(write.warnings));
  return {};
}

}  // namespace tripod::apiserver::admission
