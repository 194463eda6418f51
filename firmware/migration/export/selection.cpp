#include "firmware/migration/export/selection.h"

#include <algorithm>
#include <format>
#include <ranges>
#include <set>

#include "firmware/migration/dependencies.h"
#include "firmware/migration/objects/workloads.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::operations::exporting {
namespace {

constexpr std::string_view kinds_for_all_namespaces[] = {"Node",
                                                         "CSIDriver.storage.k8s.io",
                                                         "CSINode.storage.k8s.io",
                                                         "StorageClass.storage.k8s.io",
                                                         "IngressClass.networking.k8s.io",
                                                         "ServiceCIDR.networking.k8s.io",
                                                         "PriorityClass.scheduling.k8s.io",
                                                         "RuntimeClass.node.k8s.io"};

bool names_namespace(const json::Value& value, std::span<const std::string> namespaces) {
  if (const json::Array* items = value.if_array())
    return std::ranges::any_of(*items,
                               [&](const auto& item) { return names_namespace(item, namespaces); });
  return value.is_object() && std::ranges::any_of(value.get_object(), [&](const auto& field) {
           if (field.key() == "namespace" || field.key() == "meta.helm.sh/release-namespace")
             return std::ranges::contains(namespaces, json::as_string(field.value()));
           return names_namespace(field.value(), namespaces);
         });
}

bool belongs_to(const json::Value& object, std::span<const std::string> namespaces) {
  if (!kube::namespace_of(object).empty())
    return std::ranges::contains(namespaces, kube::namespace_of(object));
  const std::string kind = objects::kind_name(object);
  if (kind == "Namespace") return std::ranges::contains(namespaces, kube::name_of(object));
  return std::ranges::contains(kinds_for_all_namespaces, kind) ||
         names_namespace(object, namespaces);
}

/// Not all parts do: Longhorn's Volumes and k3s's HelmCharts describe the applications of other
/// namespaces, and the values of a chart may have their passwords.
bool describes_cluster(const json::Value& object, const migration::Classification& origin) {
  constexpr migration::Patterns telling_parts =
      "Deployment.apps/* DaemonSet.apps/* StatefulSet.apps/* Pod/kube-system/* Service/* "
      "ConfigMap/* IPAddressPool.metallb.io/* CiliumLoadBalancerIPPool.cilium.io/* "
      "HelmChartConfig.helm.cattle.io/kube-system/traefik";
  constexpr migration::Patterns settings =
      "ConfigMap/kube-system/coredns-custom ConfigMap/kube-system/kubevip";
  const std::string id = migration::object_id(object);
  if (!origin.is_left_out()) return migration::matches_any(settings, id);
  return migration::matches_any(telling_parts, id) && kube::name_of(object) != "kube-root-ca.crt" &&
         origin.component != migration::dependency("helm-controller").name;
}

}  // namespace

std::map<std::string, objects::ServedKind> select_kinds(std::span<const json::Value> resource_lists,
                                                        std::span<const json::Value> definitions) {
  std::map<std::string, objects::ServedKind> kinds;
  for (const json::Value& list : resource_lists) {
    const std::string version(json::get_string(list, "groupVersion"));
    const std::string suffix =
        version.contains('/') ? "." + version.substr(0, version.find('/')) : "";
    for (const json::Value& resource : json::items_of(list, "resources")) {
      const std::string name(json::get_string(resource, "name"));
      const auto has_verb = [&](std::string_view verb) {
        return std::ranges::contains(json::items_of(resource, "verbs"), verb, json::as_string);
      };
      if (name.contains('/') || !has_verb("list") || !has_verb("delete")) continue;
      kinds.try_emplace(
          name + suffix,
          objects::ServedKind{.api_version = version,
                              .plural = name,
                              .is_namespaced = json::get_bool(resource, "namespaced"),
                              .kind = std::string(json::get_string(resource, "kind"))});
    }
  }
  kinds.erase("events");
  kinds.erase("events.events.k8s.io");
  for (const json::Value& definition : definitions) {
    const auto kind = kinds.find(std::string(kube::name_of(definition)));
    if (kind == kinds.end()) continue;
    for (const json::Value& version : json::items_of(definition, "spec", "versions")) {
      if (json::get_bool(version, "storage") && json::get_bool(version, "served"))
        kind->second.api_version =
            std::format("{}/{}", json::get_string(definition, "spec", "group"),
                        json::get_string(version, "name"));
    }
  }
  return kinds;
}

void select_namespaces(std::vector<json::Value>& all, std::span<const std::string> namespaces) {
  std::set<std::string> used_kinds;
  std::set<std::string, std::less<>> bound_roles;
  for (const json::Value& object : all) {
    if (!belongs_to(object, namespaces)) continue;
    used_kinds.insert(objects::kind_name(object));
    if (json::get_string(object, "roleRef", "kind") == "ClusterRole")
      bound_roles.emplace(json::get_string(object, "roleRef", "name"));
  }
  std::erase_if(all, [&](const json::Value& object) {
    if (belongs_to(object, namespaces)) return false;
    if (objects::kind_name(object) == "ClusterRole.rbac.authorization.k8s.io")
      return !bound_roles.contains(kube::name_of(object));
    return !used_kinds.contains(migration::defined_kind(object));
  });
}

void select_namespaces_with_components(std::vector<json::Value>& all,
                                       std::span<const std::string> namespaces) {
  std::set<std::string> kept;
  std::set<std::string> foreign_parts;
  std::vector<json::Value> selected = all;
  select_namespaces(selected, namespaces);
  for (const json::Value& object : selected) kept.insert(migration::object_id(object));
  std::vector<migration::Classification> origins = migration::classify(all);
  for (const auto& [object, origin] : std::views::zip(all, origins)) {
    if (describes_cluster(object, origin)) kept.insert(migration::object_id(object));
    if (origin.is_left_out() && objects::kind_name(object) != "Namespace" &&
        !std::ranges::contains(namespaces, kube::namespace_of(object)))
      foreign_parts.insert(migration::object_id(object));
  }
  // A part that only its release's Secret has identified would be imported as the user's own.
  const auto is_dropped = [&](const auto& each) {
    return !kept.contains(migration::object_id(each));
  };
  while (std::erase_if(all, is_dropped) > 0) {
    origins = migration::classify(all);
    for (const auto& [object, origin] : std::views::zip(all, origins)) {
      const std::string id = migration::object_id(object);
      if (!origin.is_left_out() && foreign_parts.contains(id)) kept.erase(id);
    }
  }
}

std::string describe_contents(std::span<const json::Value> saved) {
  std::size_t workloads = 0;
  std::size_t claims = 0;
  std::set<std::string_view> namespaces;
  const std::vector<migration::Classification> origins = migration::classify(saved);
  for (const auto& [object, origin] : std::views::zip(saved, origins)) {
    if (origin.is_left_out() || migration::is_made_by_workload(object)) continue;
    const bool is_claim = objects::kind_name(object) == "PersistentVolumeClaim";
    if (!is_claim && migration::pod_of(object) == nullptr) continue;
    ++(is_claim ? claims : workloads);
    namespaces.insert(kube::namespace_of(object));
  }
  if (namespaces.empty())
    return "The export has NO workloads and NO claims of yours; check that this is the right "
           "cluster.";
  const auto ending = [](std::size_t count) { return count == 1 ? "" : "s"; };
  return std::format("The export has {} workload{} and {} claim{} of yours, in the namespace{} {}.",
                     workloads, ending(workloads), claims, ending(claims),
                     ending(namespaces.size()), join(namespaces, ", "));
}

std::optional<std::int64_t> used_bytes_of(const json::Value& stats, std::int64_t capacity_bytes) {
  const auto number = [&](std::string_view key) {
    return std::max<std::int64_t>(json::get_int(stats, key).value_or(0), 0);
  };
  const bool is_of_file_system = number("inodes") - number("inodesFree") == number("inodesUsed");
  if (is_of_file_system && number("capacityBytes") > capacity_bytes) return std::nullopt;
  return json::get_int(stats, "usedBytes");
}

}  // namespace tripod::operations::exporting
