// Cells of quotas, role bindings, certificate requests, ingresses, addresses and devices.

#include <format>
#include <map>
#include <set>

#include "firmware/apiserver/printers/format.h"
#include "firmware/apiserver/printers/printers.h"
#include "firmware/kube/object.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::apiserver::printers {

namespace {

/// "cpu: 1/2, pods: 3/10": what is used of each limit, those of `limits.` or all others.
json::Value quota_cell(const json::Value& object, bool limits) {
  std::map<std::string_view, std::string_view> hard;
  if (const json::Object* found = json::get_object(object, "status", "hard")) {
    for (const auto& [name, value] : *found) {
      if (std::string_view(name).starts_with("limits.") == limits)
        hard.emplace(name, json::as_string(value));
    }
  }
  std::string text;
  for (const auto& [name, value] : hard) {
    const std::string_view used = json::get_string(object, "status", "used", name);
    text += std::format("{}{}: {}/{}", text.empty() ? "" : ", ", name, used.empty() ? "0" : used,
                        value);
  }
  return text_cell(text);
}

json::Value subjects_cell(const json::Value& object, std::string_view kind) {
  std::string text;
  const json::Array* subjects = json::get_array(object, "subjects");
  for (std::size_t i = 0; i < size_of(subjects); ++i) {
    const json::Value& subject = (*subjects)[i];
    if (json::get_string(subject, "kind") != kind) continue;
    text += text.empty() ? "" : ", ";
    if (kind == "ServiceAccount") {
      text += json::get_string(subject, "namespace");
      text += '/';
    }
    text += json::get_string(subject, "name");
  }
  return text_cell(text);
}

}  // namespace

json::Value quota_requests(const json::Value& object, WallTime) {
  return quota_cell(object, false);
}
json::Value quota_limits(const json::Value& object, WallTime) {
  return quota_cell(object, true);
}

json::Value role_reference(const json::Value& object, WallTime) {
  return text_cell(std::format("{}/{}", json::get_string(object, "roleRef", "kind"),
                               json::get_string(object, "roleRef", "name")));
}
json::Value bound_users(const json::Value& object, WallTime) {
  return subjects_cell(object, "User");
}
json::Value bound_groups(const json::Value& object, WallTime) {
  return subjects_cell(object, "Group");
}
json::Value bound_accounts(const json::Value& object, WallTime) {
  return subjects_cell(object, "ServiceAccount");
}

json::Value signing_condition(const json::Value& object, WallTime) {
  const auto has = [&](std::string_view type) {
    return !kube::condition_status(object, type).empty();
  };
  std::string text = has("Denied") ? "Denied" : has("Approved") ? "Approved" : "Pending";
  if (has("Failed")) text += ",Failed";
  if (!json::get_string(object, "status", "certificate").empty()) text += ",Issued";
  return text_cell(text);
}

json::Value pod_certificate_state(const json::Value& request, WallTime) {
  const auto conditions = json::items_of(request, "status", "conditions");
  return text_cell(conditions.empty() ? "Pending" : json::get_string(conditions.back(), "type"));
}

json::Value missing_level(const json::Value& object, WallTime) {
  const std::string_view dangling = kube::condition_status(object, "Dangling");
  return text_cell(dangling.empty() ? "?" : dangling);
}

json::Value ingress_hosts(const json::Value& object, WallTime) {
  constexpr std::size_t shown_max = 3;
  const json::Array* rules = json::get_array(object, "spec", "rules");
  std::string text;
  std::size_t shown = 0;
  for (std::size_t i = 0; i < size_of(rules) && shown < shown_max; ++i) {
    const std::string_view host = json::get_string((*rules)[i], "host");
    if (host.empty()) continue;
    text += (shown++ > 0 ? "," : "") + std::string(host);
  }
  if (text.empty()) return text_cell("*");
  if (shown == shown_max && rules->size() > shown_max)
    text += std::format(" + {} more...", rules->size() - shown_max);
  return text_cell(text);
}

json::Value ingress_address(const json::Value& object, WallTime) {
  std::set<std::string_view> addresses;
  const json::Array* found = json::get_array(object, "status", "loadBalancer", "ingress");
  for (std::size_t i = 0; i < size_of(found); ++i) {
    const std::string_view ip = json::get_string((*found)[i], "ip");
    addresses.insert(ip.empty() ? json::get_string((*found)[i], "hostname") : ip);
  }
  addresses.erase("");
  return text_cell(join(addresses, ","));
}

json::Value ingress_ports(const json::Value& object, WallTime) {
  return text_cell(size_of(json::get_array(object, "spec", "tls")) > 0 ? "80, 443" : "80");
}

json::Value ingress_class_name(const json::Value& object, WallTime) {
  const bool is_default =
      kube::annotation(object, "ingressclass.kubernetes.io/is-default-class") == "true";
  return text_cell(std::format("{}{}", kube::name_of(object), is_default ? " (default)" : ""));
}

json::Value ingress_class_parameters(const json::Value& object, WallTime) {
  const json::Value* parameters = json::find(object, "spec", "parameters");
  if (!parameters) return text_cell(none_text);
  const kube::GroupKind kind{json::get_string(*parameters, "apiGroup"),
                             json::get_string(*parameters, "kind")};
  return text_cell(std::format("{}/{}", kind.to_string(), json::get_string(*parameters, "name")));
}

json::Value address_parent(const json::Value& object, WallTime) {
  const json::Value* parent = json::find(object, "spec", "parentRef");
  if (!parent) return text_cell({});
  std::string text;
  for (std::string_view key : {"group", "resource", "namespace", "name"}) {
    const std::string_view part = json::get_string(*parent, key);
    if (!part.empty()) text += (text.empty() ? "" : "/") + std::string(part);
  }
  return text_cell(text);
}

json::Value device_claim_state(const json::Value& object, WallTime) {
  std::string text;
  if (kube::is_deleting(object)) text = "deleted,";
  if (!json::find(object, "status", "allocation")) return text_cell(text + "pending");
  text += "allocated";
  if (size_of(json::get_array(object, "status", "reservedFor")) > 0) text += ",reserved";
  return text_cell(text);
}

}  // namespace tripod::apiserver::printers
