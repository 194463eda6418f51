// What follows when an imported object differs from its manifest in Helm or Git.

#include <format>

#include "firmware/migration/import/plan/planner.h"
#include "firmware/migration/objects/inventory.h"
#include "platform/base/text.h"

namespace tripod::operations::importing {
namespace {

std::string definition_of(const json::Value& object) {
  if (const auto release = kube::annotation(object, "meta.helm.sh/release-name"); !release.empty())
    return std::format("the values of the Helm release {}", release);
  if (const auto flux = kube::label(object, "kustomize.toolkit.fluxcd.io/name"); !flux.empty())
    return std::format("the source of Flux's Kustomization {}", flux);
  if (const auto id = kube::annotation(object, "argocd.argoproj.io/tracking-id"); !id.empty())
    return std::format("the source of Argo CD's Application {}", split(id, ':').front());
  if (const auto owner = kube::controller_of(object))
    return std::format("the manifest of the {} {}", owner->kind, owner->name);
  return "its manifest";
}

bool is_of_argo(const json::Value& object) {
  return kube::kind_of(object).group == "argoproj.io";
}

json::Value suspended(json::Value object) {
  if (is_of_argo(object)) {
    json::erase(object, {"operation"});
    json::erase(object, {"spec", "syncPolicy", "automated"});
    json::erase(object, {"spec", "template", "spec", "syncPolicy", "automated"});
  } else {
    json::set(object, {"spec", "suspend"}, true);
  }
  return object;
}

/// What each applier would do, by its identity.
using Threats = std::map<std::string, std::set<std::string>>;

Threats appliers_of_changes(const Planner& planner) {
  const migration::Inventory inventory(planner.source.objects);
  Threats threats;
  for (std::size_t i = 0; i < inventory.size(); ++i) {
    if (!planner.changed.contains(objects::identity_of(inventory[i]))) continue;
    const std::string threat = "undo the change of " + objects::label_of(inventory[i]);
    for (std::vector pending{i}; !pending.empty();) {
      const std::size_t applied = pending.back();
      pending.pop_back();
      for (const std::size_t applier : inventory.appliers_of(applied)) {
        const bool is_new = threats[objects::identity_of(inventory[applier])].insert(threat).second;
        // The parent of an Application would turn its automated sync on again.
        if (is_new && is_of_argo(inventory[applier])) pending.push_back(applier);
      }
    }
  }
  return threats;
}

}  // namespace

std::string record_change(Planner& planner, const json::Value& object, std::string_view change) {
  planner.changed.insert(objects::identity_of(object));
  return std::format("{}; change that in {} too", change, definition_of(object));
}

void suspend_appliers(Planner& planner, const NameMap& reinstalls) {
  Threats threats = appliers_of_changes(planner);
  for (const auto& [identity, components] : reinstalls)
    threats[identity].insert(std::format("install {} again", components));
  for (PlannedObject& object : planner.plan.objects) {
    const auto found = threats.find(objects::identity_of(object.saved));
    if (found == threats.end() || !object.is_wanted_or_kept()) continue;
    const std::string threat = join(found->second, ", and ");
    if (const json::Value* existing = planner.target.destination.find(object.saved);
        existing != nullptr && suspended(*existing) != *existing) {
      planner.plan.warnings.push_back(
          std::format("{} is active, and may {}; suspend it unless you have changed its source",
                      found->first, threat));
      continue;
    }
    if (object.is_wanted()) object.object = suspended(std::move(object.object));
    object.notes.push_back(
        std::format("it {}, because it would {}; change its source before you resume it",
                    is_of_argo(object.saved) ? "has no automated sync" : "is suspended", threat));
  }
}

}  // namespace tripod::operations::importing
