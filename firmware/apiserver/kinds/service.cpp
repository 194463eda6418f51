#include <map>
#include <set>

#include "firmware/apiserver/kinds/strategies.h"

namespace tripod::apiserver::kinds {

namespace {

std::string_view type_of(const json::Value& service) {
  return json::get_string(service, "spec", "type");
}

bool has_cluster_ip(const json::Value& service) {
  return type_of(service) != "ExternalName";
}
bool is_balanced(const json::Value& service) {
  return type_of(service) == "LoadBalancer";
}
bool has_node_ports(const json::Value& service) {
  return type_of(service) == "NodePort" || is_balanced(service);
}
bool has_health_port(const json::Value& service) {
  return is_balanced(service) &&
         json::get_string(service, "spec", "externalTrafficPolicy") == "Local";
}

/// Fields that only some types have. In this order, for one asks for another.
struct TypeField {
  std::string_view name;
  bool (*has)(const json::Value& service);
};
constexpr TypeField type_fields[] = {
    {"clusterIP", has_cluster_ip},
    {"clusterIPs", has_cluster_ip},
    {"ipFamilies", has_cluster_ip},
    {"ipFamilyPolicy", has_cluster_ip},
    {"healthCheckNodePort", has_health_port},
    {"allocateLoadBalancerNodePorts", is_balanced},
    {"loadBalancerClass", is_balanced},
    {"externalTrafficPolicy", has_node_ports},
};

/// By port and protocol.
using NodePorts = std::map<std::pair<std::int64_t, std::string_view>, std::int64_t>;

template <typename Visit>
void each_port(json::Value& service, const Visit& visit) {
  json::Value* ports = json::find(service, "spec", "ports");
  if (!ports || !ports->is_array()) return;
  for (json::Value& port : ports->get_array()) visit(port);
}

NodePorts node_ports_of(const json::Value& service) {
  NodePorts found;
  if (const json::Array* ports = json::get_array(service, "spec", "ports")) {
    for (const json::Value& port : *ports) {
      const auto number = json::get_int(port, "nodePort").value_or(0);
      if (number != 0) {
        found[{json::get_int(port, "port").value_or(0), json::get_string(port, "protocol")}] =
            number;
      }
    }
  }
  return found;
}

void keep(json::Value& service, const json::Value& old, std::string_view key) {
  const json::Value* before = json::find(old, "spec", key);
  if (before && !json::find(service, "spec", key)) json::set(service, {"spec", key}, *before);
}

void keep_node_ports(json::Value& service, const json::Value& old) {
  const NodePorts known = node_ports_of(old);
  each_port(service, [&](json::Value& port) {
    if (json::get_int(port, "nodePort").value_or(0) != 0) return;
    const auto found =
        known.find({json::get_int(port, "port").value_or(0), json::get_string(port, "protocol")});
    if (found != known.end()) json::set(port, {"nodePort"}, json::Value(found->second));
  });
}

/// Unless the client asked for new ones, which validation refuses then.
void drop_node_ports(json::Value& service, const json::Value& old) {
  std::set<std::int64_t> known;
  for (const auto& [port, number] : node_ports_of(old)) known.insert(number);
  for (const auto& [port, number] : node_ports_of(service)) {
    if (!known.contains(number)) return;
  }
  each_port(service, [](json::Value& port) { json::erase(port, {"nodePort"}); });
}

/// A client that only changes the policy to SingleStack leaves the second family in the service.
void drop_second_family(json::Value& service, const json::Value& old) {
  if (json::get_string(service, "spec", "ipFamilyPolicy") != "SingleStack") return;
  for (const std::string_view key : {"clusterIPs", "ipFamilies"}) {
    json::Value* list = json::find(service, "spec", key);
    if (list && list->is_array() && list->get_array().size() > 1 &&
        json::equal_semantic(list, json::find(old, "spec", key)))
      list->get_array().resize(1);
  }
}

/// A client that only changes the type leaves in the service what the old type used.
void drop_unused(json::Value& service, const json::Value& old) {
  for (const TypeField& field : type_fields) {
    const bool same = json::equal_semantic(json::find(service, "spec", field.name),
                                           json::find(old, "spec", field.name));
    if (same && field.has(old) && !field.has(service)) json::erase(service, {"spec", field.name});
  }
  if (has_node_ports(old) && !has_node_ports(service)) drop_node_ports(service, old);
  if (!is_balanced(service))
    json::set(service, {"status", "loadBalancer"}, json::Value(json::Object()));
}

}  // namespace

/// What the cluster allocated stays when a client that does not know it writes the service.
void update_service(json::Value& service, const json::Value& old, const WriteContext&) {
  if (has_cluster_ip(service) && has_cluster_ip(old)) {
    if (json::get_string(service, "spec", "clusterIP").empty()) {
      if (const json::Value* known = json::find(old, "spec", "clusterIP")) {
        json::set(service, {"spec", "clusterIP"}, *known);
      }
    }
    const json::Array* addresses = json::get_array(service, "spec", "clusterIPs");
    const json::Value* known = json::find(old, "spec", "clusterIPs");
    const bool same = json::get_string(service, "spec", "clusterIP") ==
                      json::get_string(old, "spec", "clusterIP");
    // Also a second address that the client does not name.
    const bool names_no_other =
        !addresses || addresses->empty() ||
        (addresses->size() == 1 &&
         json::as_string(addresses->front()) == json::get_string(old, "spec", "clusterIP"));
    if (names_no_other && known && same) json::set(service, {"spec", "clusterIPs"}, *known);
    for (std::string_view key : {"ipFamilies", "ipFamilyPolicy"}) keep(service, old, key);
    drop_second_family(service, old);
  }
  if (has_node_ports(service) && has_node_ports(old)) keep_node_ports(service, old);
  if (has_health_port(service) && has_health_port(old)) keep(service, old, "healthCheckNodePort");
  drop_unused(service, old);
}

}  // namespace tripod::apiserver::kinds
