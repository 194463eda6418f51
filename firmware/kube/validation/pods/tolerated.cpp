// Rules of Kubernetes that release 0.3.0 did not check. They yield warnings, because a refusal
// would keep a stored workload from replacing its pods.

#include <format>
#include <map>
#include <set>

#include "firmware/kube/quota/amounts.h"
#include "firmware/kube/validation/pods/pods.h"
#include "platform/json/items.h"

namespace tripod::kube::validation {
namespace {

void check_hostname_override(const Scope& spec) {
  constexpr std::string_view key = "hostnameOverride";
  constexpr std::size_t hostname_bytes_max = 64;
  if (!spec.has(key)) return;
  const FieldPath path = spec.path.child(key);
  for (const std::string_view other : {"setHostnameAsFQDN", "hostNetwork"}) {
    if (json::get_bool(spec.value, other))
      spec.add(forbidden(path, std::format("may not be specified when {} is true", other)));
  }
  if (spec.text(key).size() > hostname_bytes_max) spec.add(too_long(path, hostname_bytes_max));
  spec.check(key, check_dns1123_subdomain(spec.text(key)));
}

void check_file_key(const Scope& selector, const Volumes& volumes) {
  const std::string_view name = selector.text("volumeName");
  if (selector.require("key")) selector.check("key", check_env_name(selector.text("key")));
  if (selector.require("volumeName")) selector.check("volumeName", check_dns1123_label(name));
  if (selector.require("path") && steps_up(selector.text("path")))
    selector.check("path", {"must not contain '..'"});
  const auto volume = volumes.find(name);
  if (volume == volumes.end()) {
    selector.add(not_found(selector.path.child("volumeName"), name));
  } else if (!json::find(*volume->second, "emptyDir")) {
    selector.check("volumeName", {"referenced volume must be of type emptyDir"});
  }
}

void check_volume_uses(const Scope& container, const json::Value& spec, const Volumes& volumes) {
  container.each("env", [&](const Scope& variable, std::size_t) {
    variable.with("valueFrom", [&](const Scope& source) {
      source.with("fileKeyRef", [&](const Scope& selector) { check_file_key(selector, volumes); });
    });
  });
  const json::Value* host_users = json::find(spec, "hostUsers");
  if (host_users && *host_users == json::Value(false) &&
      !json::items_of(container.value, "volumeDevices").empty())
    container.add(forbidden(container.path.child("volumeDevices"), "when `hostUsers` is false"));
}

/// Other unknown values of these fields of a securityContext are refused.
void check_empty_choice(const Scope& owner, std::string_view key,
                        std::initializer_list<std::string_view> supported) {
  owner.with("securityContext", [&](const Scope& context) {
    if (context.find(key) && context.text(key).empty())
      context.add(not_supported(context.path.child(key), context.text(key), supported));
  });
}

void check_init_resize_policy(const Scope& container) {
  if (container.text("restartPolicy") == "Always") return;
  container.each("resizePolicy", [](const Scope& policy, std::size_t) {
    if (policy.text("restartPolicy") != "RestartContainer") return;
    policy.check("restartPolicy",
                 {"must not be set to 'RestartContainer' for non-sidecar initContainers"});
  });
}

void check_pod_level_resources(const Scope& resources, json::Value spec) {
  if (json::get_string(spec, "os", "name") == "windows")
    return resources.add(forbidden(resources.path, "may not be set for a windows pod"));
  json::erase(spec, {"resources"});
  Amounts of_containers = pod_amounts(spec, "limits");
  for (const auto& [name, limit] : amounts_of(resources.find("limits"))) {
    if (!is_exact(name) || limit >= of_containers[name]) continue;
    resources.add(invalid(resources.path.child("limits").key(name), limit.to_string(),
                          "must be greater than or equal to aggregate container limits of " +
                              of_containers[name].to_string()));
  }
}

/// A pod's matchLabelKeys are in its selector by now, so a conflict shows as a repeated key.
void check_repeated_label_keys(const Scope& term) {
  std::map<std::string_view, std::size_t> indexes;
  term.each("matchLabelKeys", [&](const Scope& key, std::size_t index) {
    indexes[json::as_string(key.value)] = index;
  });
  std::set<std::string_view> seen;
  for (const json::Value& each : json::items_of(term.value, "labelSelector", "matchExpressions")) {
    const std::string_view key = json::get_string(each, "key");
    if (!indexes.contains(key)) continue;
    if (seen.contains(key) || json::find(term.value, "labelSelector", "matchLabels", key)) {
      term.add(invalid(term.path.index(indexes[key]), key,
                       "exists in both matchLabelKeys and labelSelector"));
    }
    seen.insert(key);
  }
}

void check_pod_selectors(const Scope& spec) {
  const auto check_term = [](const Scope& term, std::size_t) { check_repeated_label_keys(term); };
  spec.each("topologySpreadConstraints", check_term);
  spec.with("affinity", [&](const Scope& affinity) {
    for (const std::string_view kind : {"podAffinity", "podAntiAffinity"}) {
      affinity.with(kind, [&](const Scope& terms) {
        terms.each("requiredDuringSchedulingIgnoredDuringExecution", check_term);
        terms.each("preferredDuringSchedulingIgnoredDuringExecution",
                   [](const Scope& weighted, std::size_t) {
                     weighted.with("podAffinityTerm", check_repeated_label_keys);
                   });
      });
    }
  });
}

}  // namespace

void check_tolerated_mistakes(const Scope& spec) {
  check_hostname_override(spec);
  check_empty_choice(spec, "supplementalGroupsPolicy", {"Merge", "Strict"});
  check_pod_selectors(spec);
  spec.with("resources", [&](const Scope& own) { check_pod_level_resources(own, spec.value); });
  const Volumes volumes = by_name(json::get_array(spec.value, "volumes"));
  for (const std::string_view list : {"initContainers", "containers", "ephemeralContainers"}) {
    spec.each(list, [&](const Scope& container, std::size_t) {
      check_volume_uses(container, spec.value, volumes);
      check_empty_choice(container, "procMount", {"Default", "Unmasked"});
      if (list == "initContainers") check_init_resize_policy(container);
    });
  }
}

}  // namespace tripod::kube::validation
