#include "firmware/apiserver/admission/service_families.h"

#include <algorithm>

#include "platform/json/items.h"

namespace tripod::apiserver {
namespace {

bool stays(const json::Value& service, const json::Value& old, std::string_view key) {
  return json::equal_semantic(json::find(service, "spec", key), json::find(old, "spec", key));
}

/// Its endpoints are somebody's own, of whichever family.
bool is_headless_without_selector(const json::Value& service) {
  const json::Object* selector = json::get_object(service, "spec", "selector");
  return json::get_string(service, "spec", "clusterIP") == "None" &&
         (!selector || selector->empty());
}

}  // namespace

std::optional<kube::FieldError> settle_families(json::Value& service, const json::Value* old,
                                                bool has_ipv6) {
  const bool is_free = is_headless_without_selector(service);
  if (json::get_string(service, "spec", "ipFamilyPolicy").empty())
    json::set(service, {"spec", "ipFamilyPolicy"}, is_free ? "RequireDualStack" : "SingleStack");
  // A Service that only prefers both does not get the second one by a change of something else.
  if (old != nullptr && stays(service, *old, "ipFamilyPolicy") &&
      stays(service, *old, "ipFamilies") && stays(service, *old, "clusterIPs") &&
      !json::items_of(service, "spec", "ipFamilies").empty())
    return std::nullopt;
  const std::string policy(json::get_string(service, "spec", "ipFamilyPolicy"));
  const kube::FieldPath spec("spec");
  const auto addresses = json::items_of(service, "spec", "clusterIPs");
  if (policy == "SingleStack" && addresses.size() > 1) {
    return kube::invalid(
        spec.child("ipFamilyPolicy"), json::Value(policy),
        "must be 'RequireDualStack' or 'PreferDualStack' when multiple cluster IPs are specified");
  }
  json::Array families;
  for (const json::Value& family : json::items_of(service, "spec", "ipFamilies"))
    families.push_back(family);
  for (std::size_t i = families.size(); i < addresses.size(); ++i)
    families.emplace_back(json::as_string(addresses[i]).contains(':') ? "IPv6" : "IPv4");
  if (families.empty())
    families.emplace_back(json::get_string(service, "spec", "clusterIP").contains(':') ? "IPv6"
                                                                                       : "IPv4");
  if (!has_ipv6 && !is_free) {
    if (policy == "RequireDualStack") {
      return kube::invalid(spec.child("ipFamilyPolicy"), json::Value(policy),
                           "this cluster is not configured for dual-stack services");
    }
    if (const auto at = std::ranges::find(families, "IPv6", json::as_string);
        at != families.end()) {
      return kube::invalid(
          spec.child("ipFamilies").index(static_cast<std::size_t>(at - families.begin())), *at,
          "not configured on this cluster");
    }
  } else if (policy != "SingleStack" && families.size() == 1) {
    families.emplace_back(json::as_string(families.front()) == "IPv4" ? "IPv6" : "IPv4");
  }
  json::set(service, {"spec", "ipFamilies"}, std::move(families));
  return std::nullopt;
}

}  // namespace tripod::apiserver
