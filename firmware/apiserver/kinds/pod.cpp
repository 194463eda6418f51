#include <algorithm>
#include <format>
#include <map>

#include "firmware/apiserver/kinds/strategies.h"
#include "firmware/kube/defaults/defaults.h"
#include "firmware/kube/object.h"
#include "firmware/kube/quota/amounts.h"
#include "platform/json/items.h"

namespace tripod::apiserver::kinds {

namespace {

bool is_gated(const json::Value& pod) {
  const json::Array* gates = json::get_array(pod, "spec", "schedulingGates");
  return gates && !gates->empty();
}

void copy(json::Value& into, const json::Value& from, json::Path path) {
  if (const json::Value* value = json::find(from, path)) {
    json::set(into, path, *value);
  } else {
    json::erase(into, path);
  }
}

/// Takes from `wanted` what its containers want of the resources of those in `pod`.
void copy_resources(json::Value& pod, const json::Value& wanted, std::string_view list) {
  json::Value* containers = json::find(pod, "spec", list);
  const json::Array* asked = json::get_array(wanted, "spec", list);
  if (!containers || !containers->is_array() || !asked) return;
  std::map<std::string_view, const json::Value*> by_name;
  for (const json::Value& one : *asked) by_name[json::get_string(one, "name")] = &one;
  for (json::Value& container : containers->get_array()) {
    const auto found = by_name.find(json::get_string(container, "name"));
    if (found == by_name.end()) continue;
    copy(container, *found->second, {"resources"});
    copy(container, *found->second, {"resizePolicy"});
  }
}

/// What the pods of a term have in common with this one, or not, as its selector says it.
void select_by_own_labels(json::Value& term, const json::Value& pod) {
  json::Value* selector = json::find(term, "labelSelector");
  if (!selector || !selector->is_object()) return;  // it selects nobody
  constexpr std::pair<std::string_view, std::string_view> lists[] = {
      {"matchLabelKeys", "In"}, {"mismatchLabelKeys", "NotIn"}};
  for (const auto& [list, relation] : lists) {
    const json::Array* keys = json::get_array(term, list);
    for (std::size_t i = 0; keys && i < keys->size(); ++i) {
      const json::Value* own = json::find(pod, "metadata", "labels", json::as_string((*keys)[i]));
      if (!own) continue;
      json::ensure_array(*selector, {"matchExpressions"})
          .push_back(json::Object{
              {"key", (*keys)[i]}, {"operator", relation}, {"values", json::Array{*own}}});
    }
  }
}

template <typename Visit>
void each_of(json::Value* list, const Visit& visit) {
  if (!list || !list->is_array()) return;
  for (json::Value& element : list->get_array()) visit(element);
}

void select_by_own_labels(json::Value& pod) {
  const auto select = [&pod](json::Value& term) { select_by_own_labels(term, pod); };
  for (std::string_view kind : {"podAffinity", "podAntiAffinity"}) {
    json::Value* affinity = json::find(pod, "spec", "affinity", kind);
    if (!affinity) continue;
    each_of(json::find(*affinity, "requiredDuringSchedulingIgnoredDuringExecution"), select);
    each_of(json::find(*affinity, "preferredDuringSchedulingIgnoredDuringExecution"),
            [&](json::Value& weighted) {
              if (json::Value* term = json::find(weighted, "podAffinityTerm")) select(*term);
            });
  }
  each_of(json::find(pod, "spec", "topologySpreadConstraints"), select);
}

/// What an annotation of old says of AppArmor, in today's words; null when it makes no sense.
json::Value profile_of(std::string_view annotation) {
  constexpr std::string_view local = "localhost/";
  if (annotation == "runtime/default") return json::Object{{"type", "RuntimeDefault"}};
  if (annotation == "unconfined") return json::Object{{"type", "Unconfined"}};
  if (!annotation.starts_with(local) || annotation == local) return nullptr;
  return json::Object{{"type", "Localhost"}, {"localhostProfile", annotation.substr(local.size())}};
}

/// Kubelets no longer read the annotations.
void take_over_profiles(json::Value& pod) {
  if (json::get_string(pod, "spec", "os", "name") == "windows") return;
  const json::Value* common = json::find(pod, "spec", "securityContext", "appArmorProfile");
  for (std::string_view list : {"containers", "initContainers"}) {
    each_of(json::find(pod, "spec", list), [&](json::Value& container) {
      const std::string key = std::format("container.apparmor.security.beta.kubernetes.io/{}",
                                          json::get_string(container, "name"));
      json::Value profile = profile_of(kube::annotation(pod, key));
      if (profile.is_null() || json::find(container, "securityContext", "appArmorProfile")) return;
      if (!common || !json::equal(profile, *common))
        json::set(container, {"securityContext", "appArmorProfile"}, std::move(profile));
    });
  }
}

/// A pod with amounts of its own also asks as a whole: for what its containers ask together, and
/// where they ask for nothing, for its limit.
void request_as_a_whole(json::Value& pod) {
  const kube::Amounts limits = kube::amounts_of(json::find(pod, "spec", "resources", "limits"));
  const kube::Amounts together = kube::pod_amounts(*json::find(pod, "spec"), "requests");
  json::Object& requests = json::ensure_object(pod, "spec", "resources", "requests");
  for (std::string_view name : {"cpu", "memory"}) {
    const auto asked = together.find(name);
    if (asked != together.end() && !requests.contains(name))
      requests[name] = asked->second.to_string();
  }
  for (const auto& [name, limit] : limits) {
    if (!requests.contains(name)) requests[name] = limit.to_string();
  }
}

/// Where a pod asks as a whole and all its containers have a limit, their sum is its limit.
void limit_as_a_whole(json::Value& pod) {
  const json::Value spec = *json::find(pod, "spec");
  const kube::Amounts together = kube::pod_amounts(spec, "limits");
  for (const auto& [name, request] : kube::amounts_of(json::find(spec, "resources", "requests"))) {
    const auto has_limit = [&name](const json::Value& container) {
      return json::find(container, "resources", "limits", name) != nullptr;
    };
    if (json::find(spec, "resources", "limits", name) || !together.contains(name) ||
        !std::ranges::all_of(json::items_of(spec, "containers"), has_limit) ||
        !std::ranges::all_of(json::items_of(spec, "initContainers"), has_limit))
      continue;
    json::set(pod, {"spec", "resources", "limits", name},
              json::Value(std::max(request, together.at(name)).to_string()));
  }
}

bool has_own_amounts(const json::Value& pod, std::string_view list) {
  return !kube::amounts_of(json::find(pod, "spec", "resources", list)).empty();
}

void default_pod_level_resources(json::Value& pod) {
  if (!has_own_amounts(pod, "limits") && !has_own_amounts(pod, "requests")) return;
  request_as_a_whole(pod);
  limit_as_a_whole(pod);
}

/// Old kubelets do not know of it, and would take it away.
void keep_observed_generation(json::Value& status, const json::Value& old) {
  constexpr std::string_view key = "observedGeneration";
  const auto known = json::get_int(old, key).value_or(0);
  if (known != 0 && json::get_int(status, key).value_or(0) == 0)
    json::set(status, {key}, json::Value(known));
}

kube::StatusError cannot_bind(std::string_view name, std::string why) {
  return kube::errors::conflict({"", "pods/binding"}, name, why);
}

}  // namespace

void create_pod(json::Value& pod, const WriteContext& context) {
  default_pod_level_resources(pod);
  json::Object status;
  status["phase"] = "Pending";
  status["qosClass"] = kube::qos_class(pod);
  json::set(pod, {"status"}, std::move(status));
  select_by_own_labels(pod);
  take_over_profiles(pod);
  if (!is_gated(pod)) return;
  kube::set_condition(pod,
                      {.type = "PodScheduled",
                       .status = "False",
                       .reason = "SchedulingGated",
                       .message = "Scheduling is blocked due to non-empty scheduling gates"},
                      context.now);
}

void update_pod(json::Value& pod, const json::Value& old, const WriteContext& context) {
  // A client that does not know this field would drop it.
  if (!json::find(pod, "spec", "resources")) copy(pod, old, {"spec", "resources"});
  const bool resizes = context.subresource == "resize";
  if (!resizes && context.subresource != "ephemeralcontainers") return;
  const json::Value wanted = std::exchange(pod, old);
  if (!resizes) return copy(pod, wanted, {"spec", "ephemeralContainers"});
  copy(pod, wanted, {"spec", "resources"});
  for (std::string_view list : {"containers", "initContainers"}) copy_resources(pod, wanted, list);
  // A pod of an earlier release gets no new limits from a resize of its containers.
  if (!json::equal_semantic(json::find(pod, "spec", "resources"),
                            json::find(old, "spec", "resources")))
    default_pod_level_resources(pod);
}

void update_pod_status(json::Value& pod, const json::Value& old, const WriteContext&) {
  if (json::get_string(pod, "status", "qosClass").empty()) {
    const std::string_view qos = json::get_string(old, "status", "qosClass");
    json::set(pod, {"status", "qosClass"},
              json::Value(json::String(qos.empty() ? kube::qos_class(pod) : qos)));
  }
  const json::Value* before = json::find(old, "status");
  if (!before) return;
  keep_observed_generation(*json::find(pod, "status"), *before);
  // A client that does not know these fields would drop them.
  for (const std::string_view key : {"resourceClaimStatuses", "extendedResourceClaimStatus"}) {
    if (const json::Value* known = json::find(*before, key);
        known && !json::find(pod, "status", key))
      json::set(pod, {"status", key}, *known);
  }
  std::map<std::string_view, const json::Value*> by_type;
  for (const json::Value& condition : json::items_of(*before, "conditions"))
    by_type.emplace(json::get_string(condition, "type"), &condition);
  each_of(json::find(pod, "status", "conditions"), [&](json::Value& condition) {
    const auto known = by_type.find(json::get_string(condition, "type"));
    if (known != by_type.end()) keep_observed_generation(condition, *known->second);
  });
}

std::int64_t pod_grace_seconds(const json::Value& pod, std::optional<std::int64_t> requested) {
  std::int64_t seconds =
      requested ? *requested
                : json::get_int(pod, "spec", "terminationGracePeriodSeconds").value_or(0);
  if (seconds < 0) seconds = 1;
  // Nobody runs it: there is nobody to wait for.
  if (json::get_string(pod, "spec", "nodeName").empty() || kube::is_pod_finished(pod)) seconds = 0;
  return seconds;
}

kube::Outcome<> bind_pod(json::Value& pod, const json::Value& binding, WallTime now) {
  const std::string_view name = kube::name_of(pod);
  const std::string_view node = json::get_string(binding, "target", "name");
  const std::string_view uid = kube::uid_of(binding);
  if (!uid.empty() && uid != kube::uid_of(pod)) {
    return std::unexpected(cannot_bind(
        name, std::format("Precondition failed: UID in precondition: {}, UID in object meta: {}",
                          uid, kube::uid_of(pod))));
  }
  const std::string_view version = kube::resource_version_of(binding);
  if (!version.empty() && version != kube::resource_version_of(pod)) {
    return std::unexpected(
        cannot_bind(name, std::format("Precondition failed: ResourceVersion in precondition: {}, "
                                      "ResourceVersion in object meta: {}",
                                      version, kube::resource_version_of(pod))));
  }
  if (kube::is_deleting(pod)) {
    return std::unexpected(cannot_bind(
        name, std::format("pod {} is being deleted, cannot be assigned to a host", name)));
  }
  if (is_gated(pod)) {
    return std::unexpected(
        cannot_bind(name, std::format("pod {} has non-empty .spec.schedulingGates", name)));
  }
  const std::string_view bound = json::get_string(pod, "spec", "nodeName");
  if (!bound.empty()) {
    return std::unexpected(cannot_bind(
        name, std::format("pod {} is already assigned to node {}", name, kube::go_quote(bound))));
  }
  json::set(pod, {"spec", "nodeName"}, json::Value(json::String(node)));
  json::erase(pod, {"status", "nominatedNodeName"});
  for (std::string_view map : {"labels", "annotations"}) {
    if (const json::Object* extra = json::get_object(binding, "metadata", map)) {
      json::Object& into = json::ensure_object(pod, "metadata", map);
      for (const auto& [key, value] : *extra) into[key] = value;
    }
  }
  kube::set_condition(pod, {.type = "PodScheduled", .status = "True"}, now);
  return {};
}

}  // namespace tripod::apiserver::kinds
