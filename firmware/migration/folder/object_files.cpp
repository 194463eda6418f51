#include "firmware/migration/folder/object_files.h"

#include <format>
#include <set>

#include "firmware/claims/objects/clean.h"
#include "firmware/migration/classify.h"
#include "firmware/migration/folder/export_index.h"
#include "firmware/migration/objects/workloads.h"
#include "firmware/migration/storage.h"
#include "platform/http/message.h"

namespace tripod::operations {
namespace {

std::string_view stage_folder(const objects::PlannedObject& planned) {
  using objects::Stage;
  const std::string kind = objects::kind_name(planned.saved);
  // These would reject requests while their servers or parameters are missing.
  if (kind.ends_with(".admissionregistration.k8s.io") ||
      kind.ends_with(".apiregistration.k8s.io") || planned.stage == Stage::quotas)
    return "8-admission";
  if (planned.stage == Stage::cluster) return "1-cluster";
  if (planned.stage == Stage::accounts) return "2-accounts";
  if (planned.stage == Stage::configuration) return "3-configuration";
  if (planned.stage == Stage::claims) return "4-claims";
  if (planned.stage == Stage::limits || planned.stage == Stage::services) return "5-services";
  return planned.stage == Stage::workloads ? "6-workloads" : "7-extensions";
}

/// The identities of what another cluster has its own of.
std::set<std::string> find_unportable(std::span<const json::Value> saved) {
  const migration::StoragePlan storage = migration::plan_storage(saved);
  const std::vector<migration::Classification> origins = migration::classify(saved);
  std::set<std::string_view> kept_volumes;
  for (const auto& [name, claim] : storage.claims) {
    if (claim.is_static || claim.data == migration::ClaimData::external)
      kept_volumes.insert(claim.volume);
  }
  std::set<std::string> found;
  for (std::size_t i = 0; i < saved.size(); ++i) {
    const std::string kind = objects::kind_name(saved[i]);
    const std::string_view name = kube::name_of(saved[i]);
    const auto target = storage.classes.find(name);
    const bool is_class = kind == "StorageClass.storage.k8s.io" &&
                          target != storage.classes.end() &&
                          target->second != migration::StorageTarget::kept;
    const bool is_volume = kind == "PersistentVolume" && !kept_volumes.contains(name) &&
                           json::find(saved[i], "spec", "claimRef", "uid") != nullptr;
    if (origins[i].is_left_out() || is_class || is_volume)
      found.insert(objects::identity_of(saved[i]));
  }
  return found;
}

json::Value portable_form(objects::PlannedObject planned) {
  objects::clean_object(planned);  // again, because the plan has fitted it to no cluster
  json::Value object = std::move(planned.object);
  const std::string kind = objects::kind_name(object);
  if (kind == "Service" && json::get_string(object, "spec", "clusterIP") != "None") {
    json::erase(object, {"spec", "clusterIP"});
    json::erase(object, {"spec", "clusterIPs"});
  }
  if (kind == "PersistentVolume") {
    json::erase(object, {"spec", "claimRef", "uid"});
    json::erase(object, {"spec", "claimRef", "resourceVersion"});
    // The old cluster may still use the same files.
    json::set(object, {"spec", "persistentVolumeReclaimPolicy"}, "Retain");
  }
  // The API server fills in this default, and older ones refuse to apply a field that they lack.
  if (kind == "CSIDriver.storage.k8s.io" &&
      !json::get_bool(object, "spec", "preventPodSchedulingIfMissing"))
    json::erase(object, {"spec", "preventPodSchedulingIfMissing"});
  return object;
}

}  // namespace

std::map<std::string, ObjectFile> plan_object_files(std::span<const json::Value> saved) {
  objects::Destination empty_cluster;
  std::set<std::string> custom_kinds;
  for (const json::Value& object : saved) {
    empty_cluster.kinds[objects::versioned_kind(object)] = {
        std::string(json::get_string(object, "apiVersion")), "",
        !kube::namespace_of(object).empty()};
    custom_kinds.insert(migration::defined_kind(object));
  }
  const std::set<std::string> unportable = find_unportable(saved);
  std::map<std::string, ObjectFile> files;
  for (objects::PlannedObject& planned : objects::plan_objects(saved, empty_cluster, {})) {
    if (!planned.is_wanted()) continue;
    const std::string kind = objects::kind_name(planned.saved);
    if (custom_kinds.contains(kind)) planned.stage = objects::Stage::extensions;
    const std::string identity = objects::identity_of(planned.saved);
    const std::string_view name_space = kube::namespace_of(planned.saved);
    ObjectFile& file = files[identity];
    const std::string folder =
        unportable.contains(identity)
            ? export_unportable_folder
            : std::format("{}/{}", export_objects_folder, stage_folder(planned));
    file.path = std::format(
        "{}/{}{}/{}.yaml", folder, name_space.empty() ? "" : export_file_name(name_space) + "/",
        http::percent_encode(kind), export_file_name(kube::name_of(planned.saved)));
    file.object = portable_form(std::move(planned));
  }
  return files;
}

}  // namespace tripod::operations
