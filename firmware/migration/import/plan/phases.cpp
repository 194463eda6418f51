// When each object is created, and what it must have by then.

#include <algorithm>

#include "firmware/kube/match/selector.h"
#include "firmware/migration/import/plan/planner.h"
#include "firmware/migration/import/plan/workloads.h"
#include "firmware/migration/objects/workloads.h"
#include "platform/json/items.h"

namespace tripod::operations::importing {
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

using Definitions = std::map<std::string, const json::Value*>;  // by the name of their kind

Definitions definitions_of(const Planner& planner) {
  Definitions definitions;
  for (const json::Value& object : planner.source.objects) {
    if (objects::kind_name(object) != definition_kind) continue;
    const json::Value* existing = planner.target.destination.find(object);
    definitions[migration::defined_kind(object)] = existing != nullptr ? existing : &object;
  }
  return definitions;
}

/// A new object has generation 1. An operator that has observed a later one might ignore changes.
void reset_observed_generation(json::Value& status, std::int64_t saved_generation) {
  if (const auto observed = json::get_int(status, "observedGeneration"); observed > 0)
    json::set(status, {"observedGeneration"}, observed == saved_generation ? 1 : 0);
  if (json::get_array(status, "conditions") == nullptr) return;
  for (json::Value& condition : json::ensure_array(status, {"conditions"}))
    reset_observed_generation(condition, saved_generation);
}

void keep_status(PlannedObject& object, const json::Value* existing) {
  const json::Value* saved = json::find(object.saved, "status");
  if (saved == nullptr) return;
  json::Value status = *saved;
  reset_observed_generation(status, kube::generation_of(object.saved));
  if (!object.kind.has_status) return json::set(object.object, {"status"}, std::move(status));
  json::erase(object.object, {"status"});
  const bool is_written =
      existing != nullptr &&
      std::ranges::any_of(json::items_of(*existing, "metadata", "managedFields"),
                          [](const json::Value& entry) {
                            return json::get_string(entry, "subresource") == "status";
                          });
  if (!is_written) object.status = std::move(status);
}

Phase plan_custom_object(Planner& planner, PlannedObject& object, const json::Value& definition) {
  keep_status(object, planner.target.destination.find(object.saved));
  if (json::get_string(definition, "spec", "conversion", "strategy") != "Webhook")
    return Phase::extensions;
  planner.plan.converted_kinds.insert(objects::kind_name(object.saved));
  for (const json::Value& version : json::items_of(definition, "spec", "versions")) {
    if (json::get_bool(version, "storage") &&
        json::get_string(version, "name") == kube::kind_of(object.object).version)
      return Phase::extensions;
  }
  return Phase::converted;
}

/// They run as root, and may mount a host path. The namespace gets its own level after the claims.
void admit_transfer_pods(json::Value& name_space, const Plan& plan) {
  for (const ClaimImport& claim : plan.claims) {
    const std::string_view level = kube::label(name_space, enforce_label);
    if (level.empty() || level == "privileged") return;
    if (claim.outcome == ClaimOutcome::filled &&
        kube::namespace_of(claim.object->saved) == kube::name_of(name_space))
      kube::set_label(name_space, enforce_label,
                      claim.host_path.empty() ? "baseline" : "privileged");
  }
}

bool is_behind(const json::Value& workload, const json::Value& service) {
  const json::Value* pod = migration::pod_of(workload);
  const auto selector = kube::LabelSelector::from_map(json::find(service, "spec", "selector"));
  return pod != nullptr && kube::namespace_of(workload) == kube::namespace_of(service) &&
         !selector.everything() && selector.matches(kube::labels_of(*pod));
}

bool is_injector(const json::Value& object) {
  return objects::kind_name(object) == mutating_webhook_kind &&
         !pod_webhook_services(object).empty();
}

Phase phase_of(const Plan& plan, const PlannedObject& object,
               std::span<const PlannedObject* const> injector_services) {
  if (is_injector(object.saved)) return Phase::injectors;
  const std::string name = objects::kind_name(object.saved);
  for (const auto& [kind, phase] : phases_of_kinds) {
    if (kind == name) return phase;
  }
  // A free volume could be bound to a claim that should get a new one.
  if (name == "PersistentVolume" &&
      !std::ranges::contains(plan.claims, &object, &ClaimImport::volume))
    return Phase::extensions;
  if (object.stage == objects::Stage::extensions) return Phase::extensions;
  if (object.stage != objects::Stage::workloads) return Phase::configuration;
  for (const PlannedObject* service : injector_services) {
    if (is_behind(object.saved, service->saved)) return Phase::injector_servers;
  }
  return kube::owners_of(object.saved).empty() ? Phase::workloads : Phase::owned_workloads;
}

}  // namespace

void assign_phases(Planner& planner) {
  Plan& plan = planner.plan;
  const Definitions definitions = definitions_of(planner);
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
    const std::string kind = objects::kind_name(object.saved);
    if (kind == "Namespace") admit_transfer_pods(object.object, plan);
    const auto definition = definitions.find(kind);
    const Phase phase = definition != definitions.end()
                            ? plan_custom_object(planner, object, *definition->second)
                            : phase_of(plan, object, injector_services);
    plan.phases[phase].push_back(&object);
  }
}

}  // namespace tripod::operations::importing
