// Which volume each claim gets, and whether it gets files.

#include <algorithm>
#include <format>

#include "firmware/admin/errors.h"
#include "firmware/admin/text.h"
#include "firmware/claims/objects/clean.h"
#include "firmware/claims/volumes/class_change_plan.h"
#include "firmware/kube/match/node_fit.h"
#include "firmware/kube/volumes/claim_hold.h"
#include "firmware/kube/volumes/class_change.h"
#include "firmware/kube/volumes/replicated_volumes.h"
#include "firmware/kube/volumes/storage_class.h"
#include "firmware/migration/import/plan/planner.h"
#include "firmware/migration/objects/volumes.h"
#include "firmware/migration/objects/workloads.h"
#include "firmware/storage/api/objects.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::operations::importing {
namespace {

/// How a claim differs from the saved one, a line for each change. A second run reads it.
constexpr std::string_view changes_annotation = "tripod.dev/import-changes";

std::string host_path_of(const json::Value& volume) {
  std::string path(migration::node_path_of(volume));
  while (path.size() > 1 && path.ends_with('/')) path.pop_back();
  return path;
}

/// Empty unless the volume's affinity allows exactly one node.
std::string only_node_of(const json::Value& volume, const Target& target) {
  const json::Value* affinity = json::find(volume, "spec", "nodeAffinity", "required");
  const auto is_allowed = [&](const TargetNode& node) {
    return kube::allows_node(affinity, node.object);
  };
  if (affinity == nullptr || std::ranges::count_if(target.nodes, is_allowed) != 1) return "";
  return std::string(kube::name_of(std::ranges::find_if(target.nodes, is_allowed)->object));
}

std::string old_node_of(const json::Value& claim, const Source& source) {
  const std::string key = kube::key_of(claim);
  std::string node(kube::annotation(claim, objects::selected_node_annotation));
  const json::Value* affinity = nullptr;
  for (const json::Value& object : source.objects) {
    if (mounts_claim(object, key) && !text_at(object, "spec", "nodeName").empty())
      node = text_at(object, "spec", "nodeName");
    if (kube::name_of(object) == json::get_string(claim, "spec", "volumeName") &&
        !host_path_of(object).empty())
      affinity = json::find(object, "spec", "nodeAffinity", "required");
  }
  if (!node.empty() || affinity == nullptr) return node;
  const auto allowed = std::ranges::find_if(source.objects, [&](const json::Value& object) {
    return objects::kind_name(object) == "Node" && kube::allows_node(affinity, object);
  });
  return allowed == source.objects.end() ? "" : std::string(kube::name_of(*allowed));
}

/// " (board-1, board-2: not ready)". Empty if every board can hold copies.
std::string why_no_copies(const Target& target) {
  std::map<std::string_view, std::vector<std::string_view>> by_reason;
  for (const TargetNode& node : target.nodes) {
    if (node.is_ready && kube::replicated::holds_copies(node.object)) continue;
    const std::string_view why =
        node.is_ready ? kube::annotation(node.object, kube::replicated::problem_annotation)
                      : "not ready";
    by_reason[why.empty() ? "no replicated volumes offered" : why].push_back(
        kube::name_of(node.object));
  }
  std::set<std::string> parts;
  for (const auto& [why, names] : by_reason)
    parts.insert(std::format("{}: {}", join(names, ", "), why));
  return parts.empty() ? "" : std::format(" ({})", join(parts, "; "));
}

/// As the kubelet decides it, by the volume's plugin or by the fsGroupPolicy of its CSI driver.
bool ignores_fs_group(const json::Value& volume, const std::vector<json::Value>& saved) {
  if (json::find(volume, "spec", "hostPath") != nullptr ||
      json::find(volume, "spec", "nfs") != nullptr)
    return true;
  const json::Value* csi = json::find(volume, "spec", "csi");
  if (csi == nullptr) return false;
  const auto driver = std::ranges::find(
      saved, "CSIDriver.storage.k8s.io/" + text_at(*csi, "driver"), objects::identity_of);
  const std::string policy = driver == saved.end() ? "" : text_at(*driver, "spec", "fsGroupPolicy");
  if (policy == "File" || policy == "None") return policy == "None";
  return text_at(*csi, "fsType").empty() ||
         std::ranges::none_of(json::items_of(volume, "spec", "accessModes"),
                              [](const json::Value& mode) {
                                return json::as_string(mode).starts_with("ReadWriteOnce");
                              });
}

class ClaimPlanner {
 public:
  ClaimPlanner(Planner& planner, PlannedObject& object)
      : planner_(planner),
        object_(object),
        claim_{.key = kube::key_of(object.saved), .object = &object},
        saved_(planner.storage.claims.at(claim_.key)),
        archive_(planner.source.index.find_claim(claim_.key)),
        existing_(planner.target.destination.find(object.saved)),
        old_volume_(planner.plan.find("PersistentVolume", saved_.volume)),
        skips_data_(planner.request.without_data &&
                    std::ranges::contains(*planner.request.without_data, claim_.key)) {}

  Result<ClaimImport> plan() {
    find_boards();
    if (existing_ != nullptr) {
      if (kube::annotation(*existing_, kube::import_hold_key).empty()) return keep();
      TRY(check_resumable());
    }
    for (const std::string_view key :
         {kube::import_hold_key, kube::held_until_annotation, changes_annotation,
          imported_annotation, kube::class_change::target_annotation})
      json::erase(object_.object, {"metadata", "annotations", key});
    if (saved_.data == migration::ClaimData::unbound) {
      if (const json::Value* name = json::find(object_.saved, "spec", "volumeName"))
        json::set(object_.object, {"spec", "volumeName"}, *name);
      claim_.detail = "it had no volume" + missing_class_note();
      return claim_;
    }
    TRY(choose_data());
    TRY(keeps_volume() ? bind_to_old_volume() : provision());
    if (!keeps_volume()) keep_protection();
    if (existing_ != nullptr) repeat_earlier_changes();
    return claim_;
  }

 private:
  void find_boards() {
    const Target& target = planner_.target;
    claim_.old_node = old_node_of(object_.saved, planner_.source);
    if (const auto found = planner_.plan.boards.find(claim_.old_node);
        found != planner_.plan.boards.end())
      claim_.old_board = found->second;
    if (existing_ == nullptr) return;
    const json::Value* volume =
        find_named(target.volumes, text_at(*existing_, "spec", "volumeName"));
    claim_.has_volume = volume != nullptr;
    if (volume != nullptr && !kube::annotation(*existing_, imported_annotation).empty())
      claim_.host_path = host_path_of(*volume);
    claim_.board =
        volume != nullptr
            ? only_node_of(*volume, target)
            : std::string(kube::annotation(*existing_, objects::selected_node_annotation));
  }

  std::string missing_class_note() const {
    const std::string_view name =
        kube::storage_class_of(existing_ != nullptr ? *existing_ : object_.saved);
    if (name.empty() || find_named(planner_.target.classes, name) != nullptr ||
        planner_.plan.find(class_kind, name) != nullptr)
      return "";
    return std::format(", and its class {} does not exist", name);
  }

  Result<ClaimImport> keep() {
    claim_.outcome = ClaimOutcome::kept;
    repeat_earlier_changes();
    const std::string_view time = kube::annotation(*existing_, imported_annotation);
    if (!time.empty())
      claim_.detail = std::format("an earlier import gave it the files of {}", time);
    if (saved_.data == migration::ClaimData::unbound && !claim_.has_volume &&
        !missing_class_note().empty())
      claim_.detail = "it has no volume" + missing_class_note();
    if (archive_ != nullptr && !skips_data_ && time != archive_->time &&
        kube::uid_of(*existing_) != kube::uid_of(object_.saved))
      return refuse(
          "it exists, and would not get the files that were saved at {}{}. --without-data {} keeps "
          "its present files, which may be newer. To erase those and get the saved ones, stop its "
          "workload and delete the claim",
          archive_->time, time.empty() ? "" : "; " + claim_.detail, claim_.key);
    return claim_;
  }

  /// The scheduler keeps pods off a held claim, but not those that name their node.
  Result<> check_resumable() {
    if (!object_.is_wanted()) {
      object_.action = Action::finish;
      object_.notes.clear();
      objects::clean_object(object_);
    }
    if (kube::annotation(*existing_, kube::import_hold_key) == hold_new) return {};
    const std::string remedy = std::format(
        "remove its annotation {} to keep it as it is; to erase its files and start over, stop its "
        "pods and delete the claim",
        kube::import_hold_key);
    if (archive_ == nullptr || skips_data_)
      return refuse("an interrupted import has given it a part of its files; {}", remedy);
    for (const json::Value& user : planner_.target.workloads) {
      if (mounts_claim(user, claim_.key) &&
          !text_at(*migration::pod_of(user), "spec", "nodeName").empty())
        return refuse("its import was interrupted, and {} may have written to it since; {}",
                      objects::label_of(user), remedy);
    }
    claim_.is_refilled = true;
    return {};
  }

  Result<> choose_data() {
    if (is_external() && keeps_volume()) {
      claim_.outcome = ClaimOutcome::rebound;
      claim_.detail = saved_.reason;
    } else if (skips_data_) {
      claim_.detail = "--without-data names it";
    } else if (archive_ != nullptr) {
      claim_.outcome = ClaimOutcome::filled;
      claim_.data_bytes = static_cast<std::int64_t>(archive_->unpacked_bytes);
      if (archive_->is_live) claim_.detail = "its pods ran while it was saved";
      kube::set_annotation(object_.object, kube::import_hold_key, hold_new);
    } else {
      const auto& omissions = planner_.source.index.not_saved;
      const auto omission = std::ranges::find(omissions, claim_.key, &ExportOmission::claim);
      return refuse("its files were not saved{}; --without-data {} starts its pods without them",
                    omission == omissions.end() ? "" : " (" + omission->reason + ")", claim_.key);
    }
    return {};
  }

  /// Export copies a share whose server was in the cluster, and the folder may lack that server.
  bool is_external() const {
    return saved_.data == migration::ClaimData::external && archive_ == nullptr;
  }

  bool keeps_volume() const {
    if (is_external() && saved_.storage_class.empty()) return true;
    if (planner_.chosen_classes.contains(saved_.storage_class)) return false;
    return is_external() || (saved_.is_static && old_volume_ != nullptr &&
                             !host_path_of(old_volume_->saved).empty());
  }

  Result<> bind_to_old_volume() {
    if (old_volume_ == nullptr || old_volume_->action == Action::omit)
      return refuse("its PersistentVolume {} is not imported", saved_.volume);
    const json::Value* present = find_named(planner_.target.volumes, saved_.volume);
    const json::Value* holder =
        present != nullptr ? json::find(*present, "spec", "claimRef") : nullptr;
    if (existing_ == nullptr && holder != nullptr &&
        (!text_at(*holder, "uid").empty() ||
         text_at(*holder, "namespace") + "/" + text_at(*holder, "name") != claim_.key))
      return refuse(
          "its PersistentVolume {} exists, and is reserved for another or an earlier claim; if it "
          "is free, remove its claimRef",
          saved_.volume);
    const json::Value& volume = present != nullptr ? *present : old_volume_->saved;
    claim_.volume = old_volume_;
    claim_.host_path = host_path_of(volume);
    claim_.is_on_boards = !claim_.host_path.empty();
    claim_.board = only_node_of(volume, planner_.target);
    json::set(object_.object, {"spec", "volumeName"}, json::Value(saved_.volume));
    // Without this field, it would get the default class.
    json::set(object_.object, {"spec", "storageClassName"},
              json::Value(kube::storage_class_of(object_.saved)));
    if (!old_volume_->is_wanted()) return {};
    json::erase(old_volume_->object,
                {"metadata", "annotations", "pv.kubernetes.io/bound-by-controller"});
    json::set(old_volume_->object, {"spec", "claimRef"},
              json::Object{{"namespace", kube::namespace_of(object_.saved)},
                           {"name", kube::name_of(object_.saved)}});
    return {};
  }

  void note_change(std::string_view change) {
    object_.notes.push_back(record_change(planner_, object_.saved, change));
    const std::string_view earlier = kube::annotation(object_.object, changes_annotation);
    kube::set_annotation(object_.object, changes_annotation,
                         std::format("{}{}{}", earlier, earlier.empty() ? "" : "\n", change));
  }

  void repeat_earlier_changes() {
    const std::string_view changes = kube::annotation(*existing_, changes_annotation);
    if (changes.empty()) return;
    object_.notes.clear();
    for (const std::string_view change : split(changes, '\n'))
      object_.notes.push_back(record_change(planner_, object_.saved, change));
  }

  /// Returns the provisioner. The claim gets another class only if its own cannot be made to work.
  Result<std::string> choose_class() {
    const std::string name(
        kube::storage_class_of(existing_ != nullptr ? *existing_ : object_.saved));
    const json::Value* present = find_named(planner_.target.classes, name);
    const PlannedObject* planned = planner_.plan.find(class_kind, name);
    const json::Value* own = present == nullptr && planned != nullptr ? &planned->object : present;
    std::string provisioner = own != nullptr ? text_at(*own, "provisioner") : "";
    if (existing_ != nullptr ||
        (is_built_in_provisioner(provisioner) && !planner_.chosen_classes.contains(name)))
      return provisioner;
    std::string replacement = replacement_class(planner_, name, saved_.target);
    if (replacement.empty() && !saved_.is_static) {
      if (present != nullptr || claim_.outcome != ClaimOutcome::filled) return provisioner;
      return refuse(
          "the driver of its class cannot run before all claims have their files; install it "
          "first, or use --class {}=local-path",
          name);
    }
    if (replacement.empty()) replacement = "local-path";
    const json::Value* model = find_named(planner_.target.classes, replacement);
    if (model == nullptr)
      return refuse(
          "this cluster has no class {}; --class {}=local-path keeps its files on one board",
          replacement, name);
    if (text_at(*model, "provisioner") == provisioner) return provisioner;
    json::erase(object_.object,
                {"metadata", "annotations", "volume.beta.kubernetes.io/storage-class"});
    json::set(object_.object, {"spec", "storageClassName"}, json::Value(replacement));
    note_change("it gets the class " + replacement);
    return text_at(*model, "provisioner");
  }

  Result<> provision() {
    const std::string provisioner = TRY(choose_class());
    json::Value& object = object_.object;
    json::erase(object, {"spec", "selector"});
    json::erase(object, {"metadata", "annotations", "volume.kubernetes.io/storage-resizer"});
    for (const char* field : {"selector", "dataSourceRef"}) {
      if (json::find(object_.saved, "spec", field) != nullptr)
        note_change(std::format("it loses its {}", field));
    }
    if (saved_.is_static &&
        kube::annotation(object_.saved, "pv.kubernetes.io/bound-by-controller").empty())
      note_change("it loses its volumeName");
    if (!is_built_in_provisioner(provisioner)) return {};
    if (text_at(object, "spec", "volumeMode") == "Block")
      return refuse("the built-in classes have no block devices");
    claim_.is_on_boards = true;
    const bool had_attributes = json::erase(object, {"spec", "volumeAttributesClassName"});
    if (had_attributes) note_change("it loses its volumeAttributesClassName");
    if (saved_.is_shared) {
      json::set(object, {"spec", "accessModes"}, json::Array{"ReadWriteOnce"});
      note_change("it becomes ReadWriteOnce, so its pods run on one board");
    }
    return provisioner == kube::replicated::driver ? size_replicated_volume() : Result<>();
  }

  /// A new volume would have its class's reclaim policy, and would apply an fsGroup.
  void keep_protection() {
    const std::vector<json::Value>& saved = planner_.source.objects;
    const auto volume =
        std::ranges::find(saved, "PersistentVolume/" + saved_.volume, objects::identity_of);
    if (volume == saved.end()) return;
    claim_.old_volume = *volume;
    if (claim_.outcome != ClaimOutcome::filled) {
      if (text_at(*volume, "spec", "persistentVolumeReclaimPolicy") == "Retain")
        object_.notes.emplace_back(
            "its old volume had the reclaim policy Retain, and its new one gets that of its class");
      return;
    }
    const auto has_fs_group = [&](const json::Value& user) {
      return mounts_claim(user, claim_.key) &&
             json::find(*migration::pod_of(user), "spec", "securityContext", "fsGroup") != nullptr;
    };
    if (!ignores_fs_group(*volume, saved) || std::ranges::none_of(saved, has_fs_group)) return;
    if (!claim_.is_on_boards || !planner_.target.can_keep_modes) {
      planner_.plan.warnings.push_back(std::format(
          "the old volume of {} ignored fsGroup, but the new one may make all files writable for "
          "that group, which PostgreSQL and SSH refuse; remove fsGroup from its pods",
          claim_.key));
      return;
    }
    kube::set_annotation(object_.object, kube::keep_modes_annotation, "true");
    object_.notes.push_back(
        std::format("its old volume ignored fsGroup, and by the annotation {} the new one does too",
                    kube::keep_modes_annotation));
  }

  Result<> size_replicated_volume() {
    const auto holders = std::ranges::count_if(planner_.target.nodes, [](const TargetNode& node) {
      return node.is_ready && kube::replicated::holds_copies(node.object);
    });
    if (holders < 2 && !claim_.has_volume)
      return refuse(
          "a replicated volume needs two ready boards that can hold a copy, and the cluster has "
          "{}{}; --class {}=local-path keeps its files on one board",
          holders, why_no_copies(planner_.target), saved_.storage_class);
    std::uint64_t size_bytes = TRY(storage::requested_bytes(object_.object));
    const std::uint64_t needed_bytes =
        claim_.outcome == ClaimOutcome::filled
            ? smallest_volume_for(archive_->unpacked_bytes, archive_->files)
            : 0;
    if (needed_bytes > size_bytes) {
      size_bytes = needed_bytes;
      json::set(object_.object, {"spec", "resources", "requests", "storage"},
                storage::size_quantity(size_bytes));
      note_change(
          std::format("it grows to {}, so that its files fit", volume_size_text(size_bytes)));
    }
    claim_.replicated_bytes = static_cast<std::int64_t>(size_bytes);
    return {};
  }

  Planner& planner_;
  PlannedObject& object_;
  ClaimImport claim_;
  const migration::ClaimPlan& saved_;
  const ExportedClaim* archive_;  // these three may be null
  const json::Value* existing_;
  PlannedObject* old_volume_;
  bool skips_data_;
};

void plan_volume(Planner& planner, PlannedObject& volume) {
  json::erase(volume.object, {"metadata", "finalizers"});
  if (std::ranges::contains(planner.plan.claims, &volume, &ClaimImport::volume)) return;
  const bool had_claim = std::ranges::any_of(planner.storage.claims, [&](const auto& claim) {
    return claim.second.volume == kube::name_of(volume.saved) &&
           claim.second.data != migration::ClaimData::unbound;
  });
  if (had_claim) return volume.decide(Action::derive, "its claim does not need it");
  if (!text_at(volume.saved, "spec", "claimRef", "uid").empty() ||
      !kube::annotation(volume.saved, "pv.kubernetes.io/provisioned-by").empty())
    volume.decide(Action::omit, "it had no claim any more, and its files were not saved");
}

/// A StatefulSet or an operator would make an empty claim in place of one that is left out.
void check_skipped_claim(Planner& planner, const json::Value& claim) {
  const std::string key = kube::key_of(claim);
  for (const PlannedObject& user : planner.plan.objects) {
    const bool is_owner = std::ranges::contains(kube::owners_of(claim), kube::uid_of(user.saved),
                                                &kube::OwnerReference::uid);
    if (user.action == Action::create && (is_owner || mounts_claim(user.saved, key)))
      planner.plan.warnings.push_back(
          std::format("the claim {} is skipped, so {} waits for it or makes an empty one", key,
                      objects::label_of(user.saved)));
  }
}

}  // namespace

void plan_claims(Planner& planner) {
  for (PlannedObject& object : planner.plan.objects) {
    if (object.stage != objects::Stage::claims || !object.is_wanted_or_kept()) continue;
    if (Result<ClaimImport> claim = ClaimPlanner(planner, object).plan()) {
      planner.plan.claims.push_back(std::move(*claim));
    } else {
      object.decide(Action::refuse, claim.error().message);
    }
  }
  for (PlannedObject& object : planner.plan.objects) {
    if (object.action == Action::create && objects::kind_name(object.saved) == "PersistentVolume")
      plan_volume(planner, object);
  }
  for (const PlannedObject& object : planner.plan.left_out) {
    if (objects::kind_name(object.saved) == claim_kind) check_skipped_claim(planner, object.saved);
  }
}

}  // namespace tripod::operations::importing
