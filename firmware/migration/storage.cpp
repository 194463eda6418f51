#include "firmware/migration/storage.h"

#include <algorithm>
#include <format>

#include "firmware/kube/object.h"
#include "firmware/kube/values/quantity.h"
#include "firmware/kube/volumes/storage_class.h"
#include "firmware/migration/dependencies.h"
#include "firmware/migration/objects/inventory.h"
#include "firmware/migration/objects/volumes.h"
#include "platform/json/items.h"

namespace tripod::migration {
namespace {

constexpr std::string_view class_kind = "StorageClass.storage.k8s.io";

StorageTarget target_of(const Dependency* row) {
  return row == nullptr ? StorageTarget::kept : row->storage;
}

std::int64_t capacity_of(const json::Value& claim) {
  const json::Value* size = json::find(claim, "status", "capacity", "storage");
  if (size == nullptr) size = json::find(claim, "spec", "resources", "requests", "storage");
  if (size == nullptr) return 0;
  const auto quantity = kube::Quantity::parse(json::as_string(*size));
  return std::max<std::int64_t>(0, quantity ? quantity->value() : json::as_int(*size).value_or(0));
}

/// A claim in a manifest has no status, and often names no volume. Its volume names it, or has its
/// class.
const json::Value& volume_of(const json::Value& claim, const Inventory& objects) {
  const json::Value* found =
      &objects.get("PersistentVolume", "", json::get_string(claim, "spec", "volumeName"));
  if (!found->is_null() || json::find(claim, "status", "phase") != nullptr) return *found;
  const std::string_view class_name = kube::storage_class_of(claim);
  const bool is_dynamic =
      recognize(&Dependency::fields, std::format("storageClassName={}", class_name)) != nullptr;
  for (const std::size_t index : objects.of_kind("PersistentVolume")) {
    const json::Value& volume = objects[index];
    const std::string_view claimed = json::get_string(volume, "spec", "claimRef", "name");
    if (claimed == kube::name_of(claim)) return volume;
    if (claimed.empty() && !is_dynamic && !class_name.empty() &&
        class_name == kube::storage_class_of(volume))
      found = &volume;
  }
  return *found;
}

/// Sets `target`, and `data` if they are external.
void locate_data(ClaimPlan& plan, const json::Value& volume, const Inventory& objects) {
  const json::Value& storage_class = objects.get(class_kind, "", plan.storage_class);
  const json::Value* spec = json::find(volume, "spec");
  if (const auto share = share_of(spec != nullptr ? *spec : storage_class)) {
    if (objects.is_in_cluster(share->server)) {
      plan.target = StorageTarget::local;
    } else {
      plan.data = ClaimData::external;
      plan.reason = share->not_copied();
    }
    return;
  }
  const std::string_view provisioner =
      spec != nullptr ? provisioner_of(volume) : json::get_string(storage_class, "provisioner");
  if (!provisioner.empty()) {
    plan.target = target_of(recognize(&Dependency::provisioners, provisioner));
  } else if (spec != nullptr || plan.storage_class.empty()) {
    plan.target = StorageTarget::local;
  } else {
    plan.target =
        target_of(recognize(&Dependency::fields, "storageClassName=" + plan.storage_class));
  }
}

ClaimPlan plan_claim(const json::Value& claim, const Inventory& objects) {
  const json::Value& volume = volume_of(claim, objects);
  ClaimPlan plan{
      .storage_class = std::string(kube::storage_class_of(claim)),
      .volume = std::string(volume.is_null() ? json::get_string(claim, "spec", "volumeName")
                                             : kube::name_of(volume)),
      .capacity_bytes = capacity_of(claim),
      .is_static =
          !volume.is_null() && kube::annotation(volume, "pv.kubernetes.io/provisioned-by").empty(),
      .is_shared = std::ranges::any_of(
          json::items_of(claim, "spec", "accessModes"),
          [](const json::Value& mode) { return json::as_string(mode).ends_with("Many"); })};
  locate_data(plan, volume, objects);

  const std::string_view phase = json::get_string(claim, "status", "phase");
  const auto controller = kube::controller_of(claim);
  if (controller && controller->kind == "Pod") {
    plan.data = ClaimData::ephemeral;
    plan.reason = "it lasts only as long as its pod";
  } else if (phase == "Pending" || phase == "Lost") {
    plan.data = ClaimData::unbound;
    plan.reason = std::format("it is {} and has no volume", phase);
  } else if (json::get_string(claim, "spec", "volumeMode") == "Block") {
    plan.data = ClaimData::block;
    plan.reason = "it is a block device, which has no files to copy";
  }
  return plan;
}

}  // namespace

StoragePlan plan_storage(std::span<const json::Value> objects) {
  const Inventory inventory(objects);
  StoragePlan plan;
  for (const std::size_t index : inventory.of_kind(class_kind)) {
    const json::Value& storage_class = objects[index];
    StorageTarget target = target_of(
        recognize(&Dependency::provisioners, json::get_string(storage_class, "provisioner")));
    if (const auto share = share_of(storage_class); share && inventory.is_in_cluster(share->server))
      target = StorageTarget::local;
    plan.classes.emplace(kube::name_of(storage_class), target);
  }
  for (const std::size_t index : inventory.of_kind("PersistentVolumeClaim")) {
    ClaimPlan claim = plan_claim(objects[index], inventory);
    // The class of an NFS provisioner may not name its server. Only its volumes show it.
    const auto found = plan.classes.find(claim.storage_class);
    if (found != plan.classes.end() && found->second == StorageTarget::kept && !claim.is_static)
      found->second = claim.target;
    plan.claims.emplace(kube::key_of(objects[index]), std::move(claim));
  }
  return plan;
}

}  // namespace tripod::migration
