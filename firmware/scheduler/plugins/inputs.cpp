#include "firmware/scheduler/plugins/inputs.h"

namespace tripod::scheduler {

const Profile* find_profile(const std::vector<ProfilePtr>& profiles, std::string_view name) {
  if (name.empty()) name = default_profile().name;
  if (profiles.empty() && name == default_profile().name) return &default_profile();
  const auto found = std::ranges::find(profiles, name, &Profile::name);
  return found == profiles.end() ? nullptr : found->get();
}

NamespaceLabels labels_in(const kube::Store& namespaces) {
  return [&namespaces, object = kube::ObjectPtr()](std::string_view ns) mutable {
    object = namespaces.get(ns);
    return object ? kube::labels_of(*object) : nullptr;
  };
}

std::vector<Budget> budgets_in(const kube::Store& disruption_budgets) {
  std::vector<Budget> budgets;
  for (const kube::ObjectPtr& each : disruption_budgets.list()) {
    const auto selector = kube::LabelSelector::from_object(json::find(*each, "spec", "selector"));
    if (!selector) continue;
    budgets.push_back(
        {.ns = std::string(kube::namespace_of(*each)),
         .pods = *selector,
         .allowed = json::get_int(*each, "status", "disruptionsAllowed").value_or(0)});
  }
  return budgets;
}

Around around_of(const Volumes& stores, const PodInfo& pod, NamespaceLabels namespaces) {
  Around around{.namespaces = std::move(namespaces), .profile = &stores.profile};
  if (pod.claims.empty() && pod.disks.empty()) return around;
  around.volumes = [stores, &pod](const NodeInfo& node) {
    return refuse_volumes(stores, pod, node);
  };
  around.storage_utilization = [stores, &pod](const NodeInfo& node) {
    return storage_utilization(stores, pod, node);
  };
  around.data_locality = [stores, &pod](const NodeInfo& node) {
    return data_locality(stores, pod, node);
  };
  return around;
}

}  // namespace tripod::scheduler
