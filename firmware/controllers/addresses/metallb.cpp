#include "firmware/controllers/addresses/metallb.h"

#include <format>
#include <set>

#include "firmware/kube/object.h"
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

}  // namespace

std::string_view metallb_annotation(const json::Value& service, std::string_view name) {
  const std::string_view value = kube::annotation(service, std::format("metallb.io/{}", name));
  return value.empty() ? kube::annotation(service, std::format("metallb.universe.tf/{}", name))
                       : value;
}

std::optional<std::string> sharing_conflict(const json::Value& service, const json::Value& other) {
  const std::string_view key = metallb_annotation(service, "allow-shared-ip");
  if (key.empty()) return "";
  if (key != metallb_annotation(other, "allow-shared-ip"))
    return ", which does not have the same allow-shared-ip annotation";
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
