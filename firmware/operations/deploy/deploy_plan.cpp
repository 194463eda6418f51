#include "firmware/operations/deploy/deploy_plan.h"

#include <algorithm>

#include "firmware/admin/errors.h"
#include "firmware/admin/text.h"

namespace tripod::operations {
namespace {

constexpr std::string_view deploy_action_names[] = {"keep", "create", "change", "delete", "absent"};
constexpr std::string_view kinds_with_data[] = {"Namespace", "PersistentVolumeClaim",
                                                "PersistentVolume",
                                                "CustomResourceDefinition.apiextensions.k8s.io"};
constexpr std::string_view kinds_with_rollout[] = {"Deployment.apps", "StatefulSet.apps",
                                                   "DaemonSet.apps"};

/// Without what changes although the manifest does not.
json::Value declared_part(json::Value object) {
  json::erase(object, {"status"});
  for (const char* field : {"managedFields", "resourceVersion"})
    json::erase(object, {"metadata", field});
  return object;
}

bool replaces_pods(const DeployedObject& each) {
  return std::ranges::contains(kinds_with_rollout, objects::kind_name(each.object)) &&
         text_at(each.applied, "spec", "updateStrategy", "type") != "OnDelete" &&
         !json::equal_semantic(json::find(each.applied, "spec", "template"),
                               json::find(each.stored, "spec", "template"));
}

/// Whether a StatefulSet is scaled down, and deletes the claims of the pods that go.
bool deletes_claims(const DeployedObject& each) {
  return text_at(each.applied, "spec", "persistentVolumeClaimRetentionPolicy", "whenScaled") ==
             "Delete" &&
         json::get_int(each.applied, "spec", "replicas") <
             json::get_int(each.stored, "spec", "replicas");
}

void add_change(Plan& plan, const DeployedObject& each) {
  const std::string key = kube::key_of(each.object);
  if (replaces_pods(each))
    plan.pauses.push_back({PauseKind::application, key, false,
                           std::format("the pods of {}, which new ones replace", each.label())});
  if (deletes_claims(each))
    plan.losses.push_back(
        {.kind = LossKind::claim_data,
         .subject = key,
         .text = std::format("the claims and the data of the replicas that {} no longer has",
                             each.label())});
}

void add_removal(Plan& plan, const DeployedObject& each) {
  const std::string key = kube::key_of(each.object);
  plan.losses.push_back(
      {.kind = LossKind::objects, .subject = each.identity(), .text = each.label()});
  if (const std::string_view group = kube::kind_of(each.object).group;
      group.contains('.') && !group.ends_with(".k8s.io"))
    plan.losses.push_back(
        {.kind = LossKind::claim_data,
         .subject = key,
         .text = std::format("the claims of {} and their data, if its operator deletes them",
                             each.label())});
  if (each.is_a("Pod") ||
      json::find(each.stored, "spec", "template", "spec", "containers") != nullptr)
    plan.pauses.push_back({PauseKind::application, key, true, each.label() + ", for good"});
}

}  // namespace

std::string DeployedObject::label() const {
  return printable(std::format("{} {}", text_at(object, "kind"), kube::key_of(object)));
}

std::string_view DeployedObject::action_name() const {
  return deploy_action_names[std::to_underlying(action)];
}

DeployAction choose_for_apply(const DeployedObject& each) {
  if (each.stored.is_null()) return DeployAction::create;
  return json::equal(declared_part(each.applied), declared_part(each.stored))
             ? DeployAction::keep
             : DeployAction::change;
}

Result<DeployAction> choose_for_removal(const DeployedObject& each,
                                        std::span<const json::Value> claims) {
  if (each.stored.is_null()) return DeployAction::absent;
  if (std::ranges::contains(kinds_with_data, objects::kind_name(each.object)))
    return DeployAction::keep;
  // Its controller may not have marked the claims as its own yet.
  if (text_at(each.stored, "spec", "persistentVolumeClaimRetentionPolicy", "whenDeleted") ==
      "Delete")
    return refuse(
        "it owns its claims, whose data would be deleted with it; deploy it with whenDeleted: "
        "Retain first");
  for (const json::Value& claim : claims) {
    if (std::ranges::contains(kube::owners_of(claim), kube::uid_of(each.stored),
                              &kube::OwnerReference::uid))
      return refuse("it owns the claim {}, whose data would be deleted with it",
                    kube::key_of(claim));
  }
  return DeployAction::remove;
}

Plan plan_deployment(std::span<const DeployedObject> manifest) {
  Plan plan{.action = "The dry run has passed. The plan is to:"};
  for (const DeployedObject& each : manifest) {
    if (each.action == DeployAction::absent) continue;
    plan.action += std::format("\n  {} {}", each.action_name(), each.label());
    if (each.action == DeployAction::remove) add_removal(plan, each);
    if (each.action == DeployAction::change) add_change(plan, each);
  }
  return plan;
}

}  // namespace tripod::operations
