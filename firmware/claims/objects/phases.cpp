#include "firmware/claims/objects/phases.h"

#include <algorithm>
#include <format>

#include "firmware/claims/objects/workloads.h"
#include "firmware/kube/match/selector.h"
#include "firmware/kube/object.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::operations::objects {
namespace {

constexpr std::string_view mutating_webhook_kind =
    "MutatingWebhookConfiguration.admissionregistration.k8s.io";

constexpr std::pair<std::string_view, Phase> phases_of_kinds[] = {
    {"Namespace", Phase::definitions},
    {definition_kind, Phase::definitions},
    {claim_kind, Phase::claims},
    {"LimitRange", Phase::extensions},
    {"MutatingAdmissionPolicyBinding.admissionregistration.k8s.io", Phase::injectors},
    {mutating_webhook_kind, Phase::webhooks},
    {"ValidatingWebhookConfiguration.admissionregistration.k8s.io", Phase::webhooks},
    {"APIService.apiregistration.k8s.io", Phase::webhooks},
    {"ValidatingAdmissionPolicyBinding.admissionregistration.k8s.io", Phase::restrictions},
    {"ResourceQuota", Phase::restrictions},
};

/// A new object has generation 1. An operator that has observed a later one might ignore changes.
void reset_observed_generation(json::Value& status, std::int64_t saved_generation) {
  if (const auto observed = json::get_int(status, "observedGeneration"); observed > 0)
    json::set(status, {"observedGeneration"}, observed == saved_generation ? 1 : 0);
  if (json::get_array(status, "conditions") == nullptr) return;
  for (json::Value& condition : json::ensure_array(status, {"conditions"}))
    reset_observed_generation(condition, saved_generation);
}

/// The status of an original may name what its operator would change or delete.
void keep_status(PlannedObject& object, bool is_copy) {
  const json::Value* saved = json::find(object.saved, "status");
  if (saved == nullptr) return;
  json::Value status = *saved;
  reset_observed_generation(status, kube::generation_of(object.saved));
  if (!object.kind.has_status) return json::set(object.object, {"status"}, std::move(status));
  json::erase(object.object, {"status"});
  if (!is_copy) object.status = std::move(status);
}

void plan_handover(ObjectPlan& plan, PlannedObject& owner) {
  if (owner.kind.is_planned || !owner.kind.has_status ||
      json::find(owner.saved, "status") == nullptr)
    return;
  for (PlannedObject& claim : plan.objects) {
    if (claim.stage == Stage::claims && claim.is_wanted() &&
        std::ranges::contains(kube::owners_of(claim.saved), kube::uid_of(owner.saved),
                              &kube::OwnerReference::uid))
      plan.handovers[&owner].push_back(&claim);
  }
}

Phase plan_custom_object(ObjectPlan& plan, PlannedObject& object, const json::Value& definition) {
  keep_status(object, plan.is_copy);
  plan_handover(plan, object);
  if (json::get_string(definition, "spec", "conversion", "strategy") != "Webhook")
    return Phase::extensions;
  plan.converted_kinds.insert(kind_name(object.saved));
  for (const json::Value& version : json::items_of(definition, "spec", "versions")) {
    if (json::get_bool(version, "storage") &&
        json::get_string(version, "name") == kube::kind_of(object.object).version)
      return Phase::extensions;
  }
  return Phase::converted;
}

bool is_behind(const json::Value& workload, const json::Value& service) {
  const json::Value* pod = pod_of(workload);
  const auto selector = kube::LabelSelector::from_map(json::find(service, "spec", "selector"));
  return pod != nullptr && kube::namespace_of(workload) == kube::namespace_of(service) &&
         !selector.everything() && selector.matches(kube::labels_of(*pod));
}

bool is_injector(const json::Value& object) {
  return kind_name(object) == mutating_webhook_kind && !pod_webhook_services(object).empty();
}

Phase phase_of(const PlannedObject& object,
               std::span<const PlannedObject* const> injector_services) {
  if (is_injector(object.saved)) return Phase::injectors;
  const std::string name = kind_name(object.saved);
  for (const auto& [kind, phase] : phases_of_kinds) {
    if (kind == name) return phase;
  }
  // A free volume could be bound to a claim that should get a new one.
  if (name == "PersistentVolume" && json::find(object.object, "spec", "claimRef") == nullptr)
    return Phase::extensions;
  if (object.stage == Stage::extensions) return Phase::extensions;
  if (object.stage != Stage::workloads) return Phase::configuration;
  for (const PlannedObject* service : injector_services) {
    if (is_behind(object.saved, service->saved)) return Phase::injector_servers;
  }
  return kube::owners_of(object.saved).empty() ? Phase::workloads : Phase::owned_workloads;
}

}  // namespace

PlannedObject* ObjectPlan::find(std::string_view kind, std::string_view key) {
  const auto found = std::ranges::find_if(objects, [&](const PlannedObject& each) {
    return key.ends_with(kube::name_of(each.saved)) && kube::key_of(each.saved) == key &&
           kind_name(each.saved) == kind;
  });
  return found == objects.end() ? nullptr : &*found;
}

std::vector<std::string> ObjectPlan::all_obstacles(
    std::string (*title_of)(const json::Value&)) const {
  std::vector<std::string> all = obstacles;
  for (const PlannedObject& object : objects) {
    if (object.action == Action::refuse)
      all.push_back(std::format("{}: {}", title_of(object.saved), join(object.notes, "; ")));
  }
  return all;
}

void assign_phases(ObjectPlan& plan, const Destination& destination) {
  plan.phases.clear();
  plan.handovers.clear();
  std::vector<const PlannedObject*> injector_services;
  for (const PlannedObject& object : plan.objects) {
    if (!object.is_wanted() || !is_injector(object.saved)) continue;
    for (const std::string& key : pod_webhook_services(object.saved)) {
      if (const PlannedObject* service = plan.find("Service", key))
        injector_services.push_back(service);
    }
  }
  for (PlannedObject& object : plan.objects) {
    if (!object.is_wanted()) continue;
    const auto definition = destination.definitions.find(kind_name(object.saved));
    Phase phase = definition != destination.definitions.end()
                      ? plan_custom_object(plan, object, definition->second)
                      : phase_of(object, injector_services);
    // The webhook's server may be among the workloads.
    if (phase == Phase::extensions && object.has_dead_webhook) phase = Phase::converted;
    plan.phases[phase].push_back(&object);
  }
}

}  // namespace tripod::operations::objects
