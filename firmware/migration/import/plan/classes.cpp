// The class of a claim cannot change, and it stands in Helm's releases and in Git. So a class whose
// provisioner is gone keeps its name, and gets another provisioner.

#include <algorithm>
#include <format>

#include "firmware/admin/errors.h"
#include "firmware/kube/volumes/local_volume_jobs.h"
#include "firmware/kube/volumes/replicated_volumes.h"
#include "firmware/migration/import/plan/planner.h"

namespace tripod::operations::importing {
namespace {

constexpr std::string_view default_class_annotations[] = {
    "storageclass.kubernetes.io/is-default-class",
    "storageclass.beta.kubernetes.io/is-default-class"};

bool is_default_class(const json::Value& storage_class) {
  return std::ranges::any_of(default_class_annotations, [&](std::string_view key) {
    return kube::annotation(storage_class, key) == "true";
  });
}

Result<> check_chosen_classes(const Planner& planner) {
  for (const auto& choice : planner.chosen_classes) {
    const auto& [old, name] = choice;
    if (!planner.storage.classes.contains(old) &&
        std::ranges::none_of(planner.storage.claims, [&](const auto& claim) {
          return claim.second.storage_class == choice.first;
        }))
      return refuse({.field = "class"}, "{}={}: the old cluster had no class {}", old, name, old);
    if (find_named(planner.target.classes, name) == nullptr)
      return refuse({.field = "class"}, "{}={}: this cluster has no class {}", old, name, name);
  }
  return {};
}

/// Returns a note, or nothing if the class works as it is.
std::string replace_provisioner(const Planner& planner, json::Value& storage_class) {
  const std::string name(kube::name_of(storage_class));
  const std::string_view provisioner = json::get_string(storage_class, "provisioner");
  const bool works =
      provisioner == "kubernetes.io/no-provisioner" ||
      (is_built_in_provisioner(provisioner) &&
       json::get_string(storage_class, "volumeBindingMode") == "WaitForFirstConsumer");
  if (works && !planner.chosen_classes.contains(name)) return "";
  const auto target = planner.storage.classes.find(name);
  if (target == planner.storage.classes.end()) return "";
  const json::Value* model =
      find_named(planner.target.classes, replacement_class(planner, name, target->second));
  if (model == nullptr) return "";
  for (const char* field : {"provisioner", "parameters", "mountOptions", "volumeBindingMode",
                            "allowVolumeExpansion", "allowedTopologies"}) {
    json::erase(storage_class, {field});
    if (const json::Value* value = json::find(*model, field))
      json::set(storage_class, {field}, *value);
  }
  return std::format("it keeps its name, and works as the class {} does", kube::name_of(*model));
}

/// A volume that was made by hand needs no object for its class, but a new one does.
void add_missing_classes(Planner& planner, std::vector<json::Value>& selected) {
  std::vector<json::Value> added;
  for (const json::Value& object : selected) {
    if (objects::kind_name(object) != claim_kind) continue;
    const migration::ClaimPlan& claim = planner.storage.claims.at(kube::key_of(object));
    const std::string& name = claim.storage_class;
    const bool keeps_volume =
        claim.is_static && claim.target != migration::StorageTarget::replicated;
    if (keeps_volume && !planner.chosen_classes.contains(name)) continue;
    if (name.empty() || planner.storage.classes.contains(name) ||
        find_named(planner.target.classes, name) != nullptr ||
        find_named(planner.target.classes, replacement_class(planner, name, claim.target)) ==
            nullptr)
      continue;
    planner.storage.classes[name] = claim.target;
    added.push_back(kube::make_object({"storage.k8s.io", "v1", "StorageClass"}, {}, name));
    planner.target.destination.kinds[objects::versioned_kind(added.back())] = {
        "storage.k8s.io/v1", "storageclasses", false};
  }
  std::ranges::move(added, std::back_inserter(selected));
}

}  // namespace

bool is_built_in_provisioner(std::string_view provisioner) {
  return provisioner == kube::replicated::driver ||
         provisioner == kube::local_volume_jobs::provisioner ||
         provisioner == "rancher.io/local-path";
}

std::string replacement_class(const Planner& planner, std::string_view name,
                              migration::StorageTarget target) {
  if (const auto chosen = planner.chosen_classes.find(name); chosen != planner.chosen_classes.end())
    return chosen->second;
  if (target == migration::StorageTarget::kept) return "";
  return target == migration::StorageTarget::replicated ? "replicated" : "local-path";
}

Result<NameMap> adapt_classes(Planner& planner, std::vector<json::Value>& selected) {
  planner.chosen_classes = TRY(parse_mapping("class", planner.request.classes));
  TRY(check_chosen_classes(planner));
  add_missing_classes(planner, selected);
  const auto present_default = std::ranges::find_if(planner.target.classes, is_default_class);
  NameMap notes;
  for (json::Value& object : selected) {
    if (objects::kind_name(object) != class_kind) continue;
    std::string note = replace_provisioner(planner, object);
    if (!note.empty()) planner.changed.insert(objects::identity_of(object));
    if (is_default_class(object) && present_default != planner.target.classes.end() &&
        kube::name_of(*present_default) != kube::name_of(object)) {
      for (const std::string_view key : default_class_annotations)
        json::erase(object, {"metadata", "annotations", key});
      note += std::format("{}{} stays the default class", note.empty() ? "" : "; ",
                          kube::name_of(*present_default));
    }
    if (!note.empty()) notes[objects::identity_of(object)] = note;
  }
  return notes;
}

}  // namespace tripod::operations::importing
