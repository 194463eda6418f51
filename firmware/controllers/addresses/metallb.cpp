#include "firmware/controllers/addresses/metallb.h"

#include <algorithm>
#include <format>
#include <set>

#include "firmware/kube/object.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::controllers {
namespace {

std::pair<std::int64_t, std::string_view> number_and_protocol(const json::Value& port) {
  const std::string_view protocol = json::get_string(port, "protocol");
  return {json::get_int(port, "port").value_or(0), protocol.empty() ? "TCP" : protocol};
}

/// The node that holds the address must be able to serve both.
bool have_same_nodes(const json::Value& service, const json::Value& other) {
  const auto is_local = [](const json::Value& each) {
    return json::get_string(each, "spec", "externalTrafficPolicy") == "Local";
  };
  if (!is_local(service) || !is_local(other)) return is_local(service) == is_local(other);
  return kube::namespace_of(service) == kube::namespace_of(other) &&
         json::equal_semantic(json::find(service, "spec", "selector"),
                              json::find(other, "spec", "selector"));
}

std::string_view either_annotation(const json::Value& service, std::string_view name,
                                   std::string_view older_name) {
  const std::string_view value = kube::annotation(service, name);
  return value.empty() ? kube::annotation(service, older_name) : value;
}

std::string_view metallb_sharing_key(const json::Value& service) {
  return either_annotation(service, "metallb.io/allow-shared-ip",
                           "metallb.universe.tf/allow-shared-ip");
}

/// MetalLB's key holds in all namespaces, and Cilium's only in those that the Service lists.
bool shares_with_namespace(const json::Value& service, std::string_view name_space) {
  if (kube::namespace_of(service) == name_space || !metallb_sharing_key(service).empty())
    return true;
  const std::string_view listed =
      either_annotation(service, "lbipam.cilium.io/sharing-cross-namespace",
                        "io.cilium/lb-ipam-sharing-cross-namespace");
  return std::ranges::any_of(split(listed, ','), [&](std::string_view each) {
    return trim(each) == "*" || trim(each) == name_space;
  });
}

}  // namespace

std::string_view sharing_key(const json::Value& service) {
  if (const std::string_view key = metallb_sharing_key(service); !key.empty()) return key;
  return either_annotation(service, "lbipam.cilium.io/sharing-key",
                           "io.cilium/lb-ipam-sharing-key");
}

std::optional<std::string> sharing_conflict(const json::Value& service, const json::Value& other) {
  const std::string_view key = sharing_key(service);
  if (key.empty()) return "";
  if (key != sharing_key(other))
    return std::format(", which does not have the same {} annotation",
                       metallb_sharing_key(service).empty() ? "sharing-key" : "allow-shared-ip");
  if (!shares_with_namespace(service, kube::namespace_of(other)) ||
      !shares_with_namespace(other, kube::namespace_of(service)))
    return "; to share it, each must list the other's namespace in "
           "lbipam.cilium.io/sharing-cross-namespace";
  if (!have_same_nodes(service, other))
    return "; to share it, both need externalTrafficPolicy Cluster, or Local and the same pods";
  std::set<std::pair<std::int64_t, std::string_view>> taken;
  for (const json::Value& port : json::items_of(other, "spec", "ports"))
    taken.insert(number_and_protocol(port));
  for (const json::Value& port : json::items_of(service, "spec", "ports")) {
    if (const auto own = number_and_protocol(port); taken.contains(own))
      return std::format(", which also has port {}/{}", own.first, own.second);
  }
  return std::nullopt;
}

}  // namespace tripod::controllers
