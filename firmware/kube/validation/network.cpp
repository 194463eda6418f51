// Services, endpoints and endpoint slices.

#include <format>
#include <set>

#include "firmware/kube/validation/rules.h"
#include "platform/base/text.h"

namespace tripod::kube::validation {

namespace {

constexpr std::size_t slice_endpoints_max = 1000;
constexpr std::size_t slice_ports_max = 20000;
constexpr std::size_t slice_addresses_max = 100;

void check_service_port(const Scope& port, bool many, bool headless, std::string_view type) {
  const std::string_view name = port.text("name");
  if (name.empty() && many) {
    port.add(required(port.path.child("name")));
  } else if (!name.empty()) {
    port.check("name", check_dns1123_label(name));
  }
  const std::int64_t number = json::get_int(port.value, "port").value_or(0);
  for (const std::string& complaint : check_port_number(number)) {
    port.add(invalid(port.path.child("port"), number, complaint));
  }
  port.one_of("protocol", {"SCTP", "TCP", "UDP"});
  if (port.has("appProtocol"))
    port.check("appProtocol", check_qualified_name(port.text("appProtocol")));
  if (!headless) check_port(port, "targetPort");
  const auto node_port = json::get_int(port.value, "nodePort").value_or(0);
  if (node_port != 0 && type != "NodePort" && type != "LoadBalancer") {
    port.add(forbidden(port.path.child("nodePort"),
                       std::format("may not be used when `type` is '{}'", type)));
  }
}

void check_service_ports(const Scope& spec, bool headless, std::string_view type) {
  const json::Array* ports = json::get_array(spec.value, "ports");
  const std::size_t count = ports ? ports->size() : 0;
  if (count == 0 && !headless && type != "ExternalName")
    spec.add(required(spec.path.child("ports")));
  std::set<std::string_view> names;
  std::set<std::pair<std::string_view, std::int64_t>> numbers;
  spec.each("ports", [&](const Scope& port, std::size_t) {
    check_service_port(port, count > 1, headless, type);
    const std::string_view name = port.text("name");
    if (!name.empty() && !names.insert(name).second)
      port.add(duplicate(port.path.child("name"), name));
    const std::int64_t number = json::get_int(port.value, "port").value_or(0);
    if (!numbers.emplace(port.text("protocol"), number).second) {
      port.add(duplicate(port.path, json::Value{{"Name", ""},
                                                {"Protocol", json::String(port.text("protocol"))},
                                                {"AppProtocol", nullptr},
                                                {"Port", number},
                                                {"TargetPort", 0},
                                                {"NodePort", 0}}));
    }
  });
}

void check_node_ports(const Scope& spec) {
  std::set<std::pair<std::int64_t, std::string_view>> taken;
  spec.each("ports", [&taken](const Scope& port, std::size_t) {
    const auto number = json::get_int(port.value, "nodePort").value_or(0);
    if (number != 0 && !taken.emplace(number, port.text("protocol")).second)
      port.add(invalid(port.path.child("nodePort"), number, "provided port is already allocated"));
  });
}

/// Addresses that no other host can reach.
std::string_view special_range(std::string_view ip) {
  if (ip == "0.0.0.0") return "may not be unspecified (0.0.0.0)";
  if (ip == "::") return "may not be unspecified (::)";
  if (ip.starts_with("127.") || ip == "::1")
    return "may not be in the loopback range (127.0.0.0/8, ::1/128)";
  if (ip.starts_with("169.254.") || ip.starts_with("fe80:")) {
    return "may not be in the link-local range (169.254.0.0/16, fe80::/10)";
  }
  if (ip.starts_with("224.0.0.") || ip.starts_with("ff02:")) {
    return "may not be in the link-local multicast range (224.0.0.0/24, ff02::/10)";
  }
  return {};
}

void check_endpoint_ip(const FieldPath& path, std::string_view ip, const Scope& scope) {
  const Complaints complaints = check_ip(ip);
  for (const std::string& complaint : complaints) scope.add(invalid(path, ip, complaint));
  if (complaints.empty() && !special_range(ip).empty())
    scope.add(invalid(path, ip, special_range(ip)));
}

std::size_t size_at(const Scope& spec, std::string_view key) {
  const json::Array* list = json::get_array(spec.value, key);
  return list ? list->size() : 0;
}

/// The value under `key` as complaints quote it.
json::Value quoted(const Scope& spec, std::string_view key) {
  const json::Value* found = spec.find(key);
  return found ? *found : json::Value();
}

/// A service has one address of each family, and the first one also by itself.
void check_cluster_ips(const Scope& spec) {
  const FieldPath path = spec.path.child("clusterIPs");
  const std::string_view one = spec.text("clusterIP");
  const std::size_t count = size_at(spec, "clusterIPs");
  const auto wrong = [&](std::string_view why) {
    spec.add(invalid(path, quoted(spec, "clusterIPs"), why));
  };
  if (count == 0) {
    if (one.empty() || one == "None") return;
    for (const std::string& complaint : check_ip(one))
      spec.add(invalid(path.index(0), one, complaint));
    return;
  }
  const json::Array& all = *json::get_array(spec.value, "clusterIPs");
  if (one.empty()) {
    wrong("must be empty when `clusterIP` is not specified");
  } else if (json::as_string(all.front()) != one) {
    wrong("first value must match `clusterIP`");
  }
  bool is_sound = true;
  spec.each("clusterIPs", [&](const Scope& address, std::size_t index) {
    const std::string_view text = json::as_string(address.value);
    if (index == 0 && text == "None") {
      if (count > 1) wrong("'None' must be the first and only value");
      is_sound = is_sound && count == 1;
      return;
    }
    for (const std::string& complaint : check_ip(text)) {
      address.add(invalid(address.path, text, complaint));
      is_sound = false;
    }
  });
  if (count > 2) wrong("may only hold up to 2 values");
  if (is_sound && count == 2 &&
      ip_family(json::as_string(all[0])) == ip_family(json::as_string(all[1])))
    wrong("may specify no more than one IP for each IP family");
  if (!is_sound || one == "None") return;
  spec.each("ipFamilies", [&](const Scope& family, std::size_t index) {
    const std::string_view wanted = json::as_string(family.value);
    if (index >= count || (wanted != "IPv4" && wanted != "IPv6")) return;
    const std::string_view text = json::as_string(all[index]);
    if (ip_family(text) == (wanted == "IPv4" ? 4 : 6)) return;
    spec.add(invalid(
        path.index(index), text,
        std::format("expected an {} value as indicated by `ipFamilies[{}]`", wanted, index)));
  });
}

void check_families(const Scope& spec) {
  std::set<std::string_view> seen;
  spec.each("ipFamilies", [&](const Scope& family, std::size_t) {
    const std::string_view name = json::as_string(family.value);
    if (name != "IPv4" && name != "IPv6")
      family.add(not_supported(family.path, name, {"IPv4", "IPv6"}));
    if (!seen.insert(name).second) family.add(duplicate(family.path, name));
  });
  if (spec.has("ipFamilyPolicy") && spec.text("ipFamilyPolicy").empty())
    spec.add(not_supported(spec.path.child("ipFamilyPolicy"), "",
                           {"PreferDualStack", "RequireDualStack", "SingleStack"}));
  spec.one_of("ipFamilyPolicy", {"PreferDualStack", "RequireDualStack", "SingleStack"});
  const std::string_view policy = spec.text("ipFamilyPolicy");  // SingleStack is the default
  if (size_at(spec, "ipFamilies") > 1 && (policy.empty() || policy == "SingleStack")) {
    spec.add(invalid(spec.path.child("ipFamilyPolicy"), "SingleStack",
                     "must be 'RequireDualStack' or 'PreferDualStack' when multiple IP families "
                     "are specified"));
  }
}

void check_addresses(const Scope& spec, std::string_view type) {
  if (type == "ExternalName") {
    constexpr std::string_view wording = "may not be set for ExternalName services";
    if (!spec.text("clusterIP").empty() || size_at(spec, "clusterIPs") > 0)
      spec.add(forbidden(spec.path.child("clusterIPs"), wording));
    if (size_at(spec, "ipFamilies") > 0)
      spec.add(forbidden(spec.path.child("ipFamilies"), wording));
    if (spec.has("ipFamilyPolicy")) spec.add(forbidden(spec.path.child("ipFamilyPolicy"), wording));
  } else {
    if (spec.text("clusterIP") == "None" && type != "ClusterIP") {
      spec.add(invalid(spec.path.child("clusterIPs").index(0), "None",
                       std::format("may not be set to 'None' for {} services", type)));
    }
    check_families(spec);
    check_cluster_ips(spec);
  }
  spec.each("externalIPs", [](const Scope& address, std::size_t) {
    check_endpoint_ip(address.path, json::as_string(address.value), address);
  });
}

/// What only balancers use. Kubernetes' complaints spell one of the fields with a capital letter.
void check_balancer(const Scope& spec, bool is_balanced) {
  constexpr std::string_view wording = "may only be used when `type` is 'LoadBalancer'";
  const FieldPath ranges = spec.path.child("LoadBalancerSourceRanges");
  if (!is_balanced) {
    for (std::string_view key : {"allocateLoadBalancerNodePorts", "loadBalancerClass"}) {
      if (spec.has(key)) spec.add(forbidden(spec.path.child(key), wording));
    }
    if (size_at(spec, "loadBalancerSourceRanges") > 0) spec.add(forbidden(ranges, wording));
  } else if (spec.has("loadBalancerClass")) {
    spec.check("loadBalancerClass", check_qualified_name(spec.text("loadBalancerClass")));
  }
  spec.each("loadBalancerSourceRanges", [&](const Scope& range, std::size_t index) {
    const std::string_view text = trim(json::as_string(range.value));
    for (const std::string& complaint : check_cidr(text))
      range.add(invalid(ranges.index(index), text, complaint));
  });
  const std::int64_t port = json::get_int(spec.value, "healthCheckNodePort").value_or(0);
  if (port != 0 && !(is_balanced && spec.text("externalTrafficPolicy") == "Local")) {
    spec.add(invalid(spec.path.child("healthCheckNodePort"), port,
                     "may only be set when `type` is 'LoadBalancer' and `externalTrafficPolicy` is "
                     "'Local'"));
  }
}

void check_service(const Scope& object) {
  object.with("spec", [](const Scope& spec) {
    const std::string_view type = spec.text("type");
    const bool headless = spec.text("clusterIP") == "None";
    check_service_ports(spec, headless, type);
    spec.one_of("type", {"ClusterIP", "ExternalName", "LoadBalancer", "NodePort"});
    if (spec.require("sessionAffinity")) spec.one_of("sessionAffinity", {"ClientIP", "None"});
    if (const auto seconds =
            json::get_int(spec.value, "sessionAffinityConfig", "clientIP", "timeoutSeconds");
        seconds && (*seconds <= 0 || *seconds > 86400)) {
      spec.add(invalid("spec.sessionAffinityConfig.clientIP.timeoutSeconds", *seconds,
                       "must be greater than 0 and less than 86400"));
    }
    check_node_ports(spec);
    check_labels_of(spec, "selector");
    check_addresses(spec, type);
    check_balancer(spec, type == "LoadBalancer");
    if (type == "ExternalName") {
      std::string_view name = spec.text("externalName");
      if (name.ends_with('.')) name.remove_suffix(1);
      if (spec.require("externalName")) spec.check("externalName", check_dns1123_subdomain(name));
    }
    spec.one_of("externalTrafficPolicy", {"Cluster", "Local"});
    spec.one_of("internalTrafficPolicy", {"Cluster", "Local"});
    const std::vector<std::string_view> ways = {"PreferClose", "PreferSameZone", "PreferSameNode"};
    if (const std::string_view way = spec.text("trafficDistribution");
        spec.has("trafficDistribution") && !std::ranges::contains(ways, way))
      spec.add(not_supported(spec.path.child("trafficDistribution"), way, ways));
    const bool reachable =
        type == "NodePort" || type == "LoadBalancer" || size_at(spec, "externalIPs") > 0;
    if (!spec.text("externalTrafficPolicy").empty() && !reachable) {
      spec.add(invalid(spec.path.child("externalTrafficPolicy"), spec.text("externalTrafficPolicy"),
                       "may only be set for externally-accessible services"));
    }
  });
  if (!object.has("spec")) object.add(required("spec.ports"));
}

void check_service_update(const Scope& object, const json::Value& old) {
  const std::string_view was = json::get_string(old, "spec", "clusterIP");
  const std::string_view is = json::get_string(object.value, "spec", "clusterIP");
  const std::string_view old_type = json::get_string(old, "spec", "type");
  const std::string_view new_type = json::get_string(object.value, "spec", "type");
  if (old_type != "ExternalName" && new_type != "ExternalName" && !was.empty() && was != is) {
    object.add(invalid(FieldPath("spec").child("clusterIPs").index(0),
                       json::Array{json::String(is)}, "may not change once set"));
  }
  const json::Value* balancer = json::find(object.value, "spec", "loadBalancerClass");
  if (old_type == "LoadBalancer" && new_type == "LoadBalancer" &&
      !json::equal_semantic(balancer, json::find(old, "spec", "loadBalancerClass"))) {
    object.add(invalid(FieldPath("spec").child("loadBalancerClass"),
                       balancer ? *balancer : json::Value(), "may not change once set"));
  }
}

/// The name of an endpoint and of its node.
void check_place(const Scope& endpoint) {
  if (!endpoint.text("hostname").empty())
    endpoint.check("hostname", check_dns1123_label(endpoint.text("hostname")));
  if (endpoint.has("nodeName"))
    endpoint.check("nodeName", check_dns1123_subdomain(endpoint.text("nodeName")));
}

void check_endpoints(const Scope& object) {
  object.each("subsets", [](const Scope& subset, std::size_t) {
    const json::Array* ready = json::get_array(subset.value, "addresses");
    const json::Array* waiting = json::get_array(subset.value, "notReadyAddresses");
    if ((!ready || ready->empty()) && (!waiting || waiting->empty())) {
      subset.add(required(subset.path, "must specify `addresses` or `notReadyAddresses`"));
    }
    for (std::string_view list : {"addresses", "notReadyAddresses"}) {
      subset.each(list, [](const Scope& address, std::size_t) {
        check_place(address);
        check_endpoint_ip(address.path.child("ip"), address.text("ip"), address);
      });
    }
    const json::Array* ports = json::get_array(subset.value, "ports");
    subset.each("ports", [ports](const Scope& port, std::size_t) {
      if (port.text("name").empty() && ports->size() > 1)
        port.add(required(port.path.child("name")));
      if (!port.text("name").empty()) port.check("name", check_dns1123_label(port.text("name")));
      port.one_of("protocol", {"SCTP", "TCP", "UDP"});
      if (port.has("appProtocol"))
        port.check("appProtocol", check_qualified_name(port.text("appProtocol")));
      const std::int64_t number = json::get_int(port.value, "port").value_or(0);
      for (const std::string& complaint : check_port_number(number)) {
        port.add(invalid(port.path.child("port"), number, complaint));
      }
    });
  });
}

void check_slice_endpoint(const Scope& endpoint, std::string_view type) {
  check_place(endpoint);
  endpoint.with("hints", [](const Scope& hints) {
    for (std::string_view list : {"forZones", "forNodes"}) {
      std::set<std::string_view> names;
      hints.each(list, [&](const Scope& one, std::size_t) {
        const std::string_view name = one.text("name");
        if (!names.insert(name).second) one.add(duplicate(one.path.child("name"), name));
        if (list == "forNodes") one.check("name", check_dns1123_subdomain(name));
      });
    }
  });
  const json::Array* addresses = json::get_array(endpoint.value, "addresses");
  if (!addresses || addresses->empty()) {
    endpoint.add(required(endpoint.path.child("addresses"), "must contain at least 1 address"));
  } else if (addresses->size() > slice_addresses_max) {
    endpoint.add(
        too_many(endpoint.path.child("addresses"), addresses->size(), slice_addresses_max));
  }
  endpoint.each("addresses", [&](const Scope& address, std::size_t) {
    const std::string_view text = json::as_string(address.value);
    if (type == "FQDN") {
      for (const std::string& complaint : check_dns1123_subdomain(text)) {
        address.add(invalid(address.path, text, complaint));
      }
      return;
    }
    if (ip_family(text) != (type == "IPv6" ? 6 : 4)) {
      address.add(invalid(address.path, text, std::format("must be a valid {} address", type)));
    } else if (!special_range(text).empty()) {
      address.add(invalid(address.path, text, special_range(text)));
    }
  });
}

void check_endpoint_slice(const Scope& object) {
  const std::string_view type = object.text("addressType");
  if (object.require("addressType")) object.one_of("addressType", {"FQDN", "IPv4", "IPv6"});
  const json::Array* endpoints = json::get_array(object.value, "endpoints");
  if (endpoints && endpoints->size() > slice_endpoints_max) {
    object.add(too_many("endpoints", endpoints->size(), slice_endpoints_max));
    return;
  }
  object.each("endpoints",
              [type](const Scope& endpoint, std::size_t) { check_slice_endpoint(endpoint, type); });
  const json::Array* ports = json::get_array(object.value, "ports");
  if (ports && ports->size() > slice_ports_max) {
    object.add(too_many("ports", ports->size(), slice_ports_max));
    return;
  }
  std::set<std::string_view> names;
  object.each("ports", [&](const Scope& port, std::size_t) {
    const std::string_view name = port.text("name");
    if (!name.empty()) port.check("name", check_dns1123_label(name));
    if (!names.insert(name).second) port.add(duplicate(port.path.child("name"), name));
    if (port.has("appProtocol"))
      port.check("appProtocol", check_qualified_name(port.text("appProtocol")));
    if (port.require("protocol")) port.one_of("protocol", {"SCTP", "TCP", "UDP"});
  });
}

void check_endpoint_slice_update(const Scope& object, const json::Value& old) {
  check_immutable(object, old, "addressType");
}

constexpr KindRules rules[] = {
    {"", "Service", check_dns1123_label, check_service, check_service_update},
    {"", "Endpoints", check_dns1123_subdomain, check_endpoints, nullptr},
    {"discovery.k8s.io", "EndpointSlice", check_dns1123_subdomain, check_endpoint_slice,
     check_endpoint_slice_update},
};

}  // namespace

std::span<const KindRules> network_rules() {
  return rules;
}

}  // namespace tripod::kube::validation
