#include "firmware/backup/namespaces/claim_plan.h"

#include <algorithm>

#include "firmware/claims/objects/clean.h"
#include "firmware/kube/quota/amounts.h"
#include "firmware/kube/volumes/claim_hold.h"
#include "firmware/kube/volumes/class_change.h"
#include "firmware/kube/volumes/replicated_volumes.h"
#include "firmware/kube/volumes/storage_class.h"

namespace tripod::operations {
namespace {

using objects::find_named;

const InventoryEntry* find_by_volume(const Inventory& inventory, std::string_view volume) {
  const auto found = std::ranges::find_if(
      inventory.entries, [&](const InventoryEntry& entry) { return entry.claim.volume == volume; });
  return found == inventory.entries.end() ? nullptr : &*found;
}

void find_saved_volume(PlannedClaim& claim, const SavedNamespace& saved) {
  const json::Value& object = claim.object->saved;
  for (const auto& [name, volume] : saved.volumes) {
    if (text_at(volume, "spec", "claimRef", "uid") != kube::uid_of(object) ||
        kube::class_change::has_other_volume(object, volume))
      continue;
    const auto listed = [](const json::Value& item) {
      return json::Object{{"items", json::Array(1, item)}};
    };
    const ClaimListing listing = node::parse_claims(listed(object), listed(volume), {});
    CHECK(listing.claims.size() == 1);
    claim.saved = listing.claims.front();
    claim.saved_volume = volume;
  }
  claim.saved.claim = std::format("{}/{}", kube::name_of(saved.name_space), kube::name_of(object));
}

/// Whether its old volume has outlived it, and belongs to nobody else.
bool can_rebind(const PlannedClaim& claim, const ClaimFacts& facts) {
  if (facts.is_renamed || claim.saved_volume.is_null()) return false;
  const bool is_static =
      kube::annotation(claim.saved_volume, "pv.kubernetes.io/provisioned-by").empty();
  const json::Value* volume = find_named(facts.volumes, kube::name_of(claim.saved_volume));
  if (volume == nullptr) return is_static && claim.saved.kind == Claim::Kind::other;
  const json::Value* holder = json::find(*volume, "spec", "claimRef");
  if (kube::is_deleting(*volume) ||
      (holder != nullptr &&
       text_at(*holder, "namespace") + "/" + text_at(*holder, "name") != claim.target.claim))
    return false;
  if (claim.saved.kind == Claim::Kind::other)
    return is_static || text_at(*volume, "spec", "persistentVolumeReclaimPolicy") != "Delete";
  // The inventory lacks a volume that is about to be reclaimed.
  const InventoryEntry* entry = find_by_volume(facts.inventory, claim.saved.volume);
  return entry != nullptr && entry->presence != Presence::missing;
}

/// Empty if the backup should have its data.
std::string reason_for_no_data(const PlannedClaim& claim, const ClaimFacts& facts) {
  if (claim.saved_volume.is_null()) return "it had no volume";
  if (claim.saved.kind == Claim::Kind::other)
    return "it is neither local-path nor replicated, so no backup has its data";
  if (facts.skips_data) return "you have chosen to restore no data";
  if (facts.backup->source.repository)
    return claim.saved.is_excluded
               ? std::format("its annotation {} keeps it out of backups", backup_annotation)
               : "";
  return claim.saved.kind == Claim::Kind::local ? "a backup file has no data of local-path claims"
                                                : "";
}

/// After a reinstallation, the newest backup has only the new claim.
void mention_earlier_claim(PlannedClaim& claim, const ClaimFacts& facts) {
  const RepositorySource* repository = facts.backup->source.repository.get();
  if (repository == nullptr || facts.is_backup_named) return;
  const RepositoryBackup& backup = repository->backup;
  if (const auto last = largest_of_other_volumes(backup.snapshots, backup.siblings,
                                                 claim.saved.snapshot_path(), claim.saved.volume))
    claim.detail += "; the files of a deleted claim of that name are in " + last->backup;
}

/// The claim keeps data that may be newer than the backup's.
void describe_surviving_data(PlannedClaim& claim, const ClaimFacts& facts,
                             std::string_view volume) {
  if (const InventoryEntry* entry = find_by_volume(facts.inventory, volume);
      entry != nullptr && entry->claim.kind != Claim::Kind::other) {
    claim.target.node = entry->claim.node;
    if (entry->presence == Presence::missing) claim.detail += "; its data are lost";
    if (entry->presence == Presence::unknown) claim.detail += "; its data cannot be seen now";
  }
  if (!reason_for_no_data(claim, facts).empty()) return;
  mention_earlier_claim(claim, facts);
  claim.detail += "; for the backup's data, restore this claim by itself";
  claim.has_unused_data = true;
}

Result<> find_saved_data(PlannedClaim& claim, const ClaimFacts& facts) {
  const RepositorySource* repository = facts.backup->source.repository.get();
  if (repository == nullptr) {
    claim.image = TRY(find_saved(facts.images, claim.saved.volume));
    if (!claim.image.apart.empty()) claim.detail = "; warning: " + caveat_of(claim.image);
    return {};
  }
  claim.saved = TRY(repository->backup.find(claim.saved.volume));
  if (claim.saved.is_excluded) return refuse("it was excluded while the backup was made");
  const std::string caveat = repository->backup.caveat(claim.saved);
  if (caveat.empty()) return {};
  const std::string& name = repository->backup.name;
  const RepositoryBackup& backup = repository->backup;
  const std::string best =
      backup.is_apart(claim.saved)
          ? last_backup_together(backup.snapshots, backup.siblings, claim.saved)
          : backup.best_backup_of(claim.saved);
  if (!facts.is_backup_named && !best.empty() && best != name)
    return refuse("{}; to take {} anyway, choose it by its name", caveat, name);
  claim.detail = "; warning: " + caveat;
  return {};
}

/// A claim that names no volume is bound to any that is available in its class.
Result<> check_no_other_volume(const PlannedClaim& claim, const ClaimFacts& facts) {
  if (claim.saved_volume.is_null() || claim.has_volume) return {};
  for (const json::Value& volume : facts.volumes) {
    if (json::find(volume, "spec", "claimRef") == nullptr &&
        kube::storage_class_of(volume) == kube::storage_class_of(claim.object->saved))
      return refuse(
          "it could take the PersistentVolume {}, which was not its own; reserve that by a "
          "claimRef",
          kube::name_of(volume));
  }
  return {};
}

/// Its data may be newer than the backup's.
void warn_of_old_volume(PlannedClaim& claim, const ClaimFacts& facts) {
  const json::Value* volume = find_named(facts.volumes, kube::name_of(claim.saved_volume));
  if (volume == nullptr || text_at(*volume, "status", "phase") != "Released" ||
      text_at(*volume, "spec", "persistentVolumeReclaimPolicy") != "Delete")
    return;
  claim.detail += std::format(
      "; warning: its old volume {} is not deleted yet, and may have newer data; the reclaim "
      "policy Retain would keep it",
      kube::name_of(*volume));
}

/// The claim names a volume that is made only after its folder, so no pod can mount it too early.
void plan_local_volume(PlannedClaim& claim, const ClaimFacts& facts, const std::string& name) {
  const std::string directory = facts.local_volume_dir.empty()
                                    ? protocol::directory_of_folder(claim.saved.path)
                                    : facts.local_volume_dir;
  claim.target.volume = name;
  claim.target.path = std::format("{}/{}/{}", directory, claim.target.claim, name);
  claim.target.used_bytes = claim.saved.used_bytes;
  if (const InventoryEntry* entry = find_by_volume(facts.inventory, name))
    claim.target.node = entry->claim.node;
  json::set(claim.object->object, {"spec", "volumeName"}, json::Value(name));
}

/// The provisioner binds it before its data arrive, so no pod may be waiting for it.
Result<> plan_replicated_volume(PlannedClaim& claim, const ClaimFacts& facts) {
  json::Value& object = claim.object->object;
  const json::Value* storage_class = find_named(facts.classes, kube::storage_class_of(object));
  if (storage_class == nullptr ||
      text_at(*storage_class, "provisioner") != kube::replicated::driver)
    return refuse("expected a StorageClass \"{}\" with the provisioner {}",
                  kube::storage_class_of(object), kube::replicated::driver);
  for (const json::Value& pod : facts.pods) {
    if (kube::is_user_of_claim(pod, kube::name_of(object)))
      return refuse("the pod {} would mount it before it has its data; stop that first",
                    kube::name_of(pod));
  }
  const kube::Quantity capacity =
      kube::amounts_of(json::find(claim.saved_volume, "spec", "capacity"))["storage"];
  const kube::Quantity request =
      kube::amounts_of(json::find(object, "spec", "resources", "requests"))["storage"];
  // The provisioner rounds a request up a little. A volume bound by hand may be far larger.
  if (capacity > request + kube::Quantity::from_int(16 << 20))
    json::set(object, {"spec", "resources", "requests", "storage"},
              json::Value(capacity.to_string()));
  json::erase(object, {"spec", "selector"});
  claim.size_bytes = std::max(capacity, request).value();
  return {};
}

void plan_empty_claim(PlannedClaim& claim, const ClaimFacts& facts) {
  const json::Value& saved = claim.object->saved;
  claim.detail = ": " + reason_for_no_data(claim, facts);
  if (const json::Value* name = json::find(saved, "spec", "volumeName");
      name != nullptr && claim.saved_volume.is_null() && !facts.is_renamed)
    json::set(claim.object->object, {"spec", "volumeName"}, *name);
  if (find_named(facts.classes, kube::storage_class_of(saved)) == nullptr)
    claim.detail += "; it has no StorageClass here, and waits for a PersistentVolume";
}

}  // namespace

Result<PlannedClaim> plan_claim(objects::PlannedObject& object, const json::Value* existing,
                                const ClaimFacts& facts, const std::string& unused_name) {
  CHECK((existing == nullptr) == (object.action == objects::Action::create));
  PlannedClaim claim{.object = &object};
  find_saved_volume(claim, facts.backup->saved);
  claim.target = {.claim = kube::key_of(object.saved), .kind = claim.saved.kind};
  for (const std::string_view key :
       {restoring_annotation, kube::restore_hold_key, restored_annotation})
    json::erase(object.object, {"metadata", "annotations", key});
  const json::Value present = existing != nullptr ? *existing : json::Value();
  const std::string volume = text_at(present, "spec", "volumeName");
  const std::string_view old_volume = kube::name_of(claim.saved_volume);
  const std::string_view begun =
      object.is_wanted() ? kube::annotation(present, restoring_annotation) : "";
  if (object.is_wanted() && (existing == nullptr || volume == old_volume) &&
      can_rebind(claim, facts)) {
    claim.data = ClaimData::rebound;
    json::set(object.object, {"spec", "volumeName"}, json::Value(old_volume));
    describe_surviving_data(claim, facts, old_volume);
    return claim;
  }
  const bool has_data = reason_for_no_data(claim, facts).empty();
  if (!begun.empty() && (begun != facts.backup->time || !has_data))
    return refuse(
        "an interrupted restore was giving it the data of {}; finish that one, or remove its "
        "annotation {} to keep it as it is",
        begun, restoring_annotation);
  if (!has_data && object.is_wanted() && volume.empty()) {
    TRY(check_no_other_volume(claim, facts));
    plan_empty_claim(claim, facts);
    return claim;
  }
  if (existing != nullptr && begun.empty()) {
    claim.data = ClaimData::kept;
    if (const auto time = kube::annotation(present, restored_annotation); !time.empty())
      claim.detail = std::format("; an earlier restore gave it the data of {}", time);
    describe_surviving_data(claim, facts, volume);
    return claim;
  }
  const bool was_unfinished = !kube::annotation(object.saved, restoring_annotation).empty();
  if (was_unfinished && !facts.is_backup_named)
    return refuse("it was being restored when this backup was made; choose the backup to take");
  if (const Result<> found = find_saved_data(claim, facts); !found)
    return refuse("{}; choose another backup, or restore only the objects", found.error().message);
  if (was_unfinished) claim.detail += "; warning: it was being restored when this backup was made";
  mention_earlier_claim(claim, facts);
  warn_of_old_volume(claim, facts);
  claim.data = ClaimData::restored;
  claim.has_volume = find_named(facts.volumes, volume) != nullptr;
  kube::set_annotation(object.object, restoring_annotation, facts.backup->time);
  kube::set_annotation(object.object, kube::restore_hold_key, "true");
  if (claim.saved.kind == Claim::Kind::local) {
    plan_local_volume(claim, facts, volume.empty() ? unused_name : volume);
    return claim;
  }
  TRY(check_no_other_volume(claim, facts));
  TRY(plan_replicated_volume(claim, facts));
  return claim;
}

std::optional<Loss> loss_of(const PlannedClaim& claim) {
  if (!claim.restores(Claim::Kind::replicated) || !claim.has_volume) return std::nullopt;
  return Loss{.kind = LossKind::claim_data,
              .subject = claim.target.claim,
              .text = std::format("all that the volume of {} has got since the interrupted restore",
                                  claim.target.claim)};
}

json::Value volume_for_claim(const PlannedClaim& claim, const json::Value& stored_claim) {
  json::Value volume = objects::without_server_fields(claim.saved_volume);
  json::erase(volume, {"status"});
  json::Object reference{{"kind", "PersistentVolumeClaim"}, {"apiVersion", "v1"}};
  for (const char* field : {"namespace", "name", "uid"})
    reference[field] = text_at(stored_claim, "metadata", field);
  json::set(volume, {"spec", "claimRef"}, std::move(reference));
  if (claim.data == ClaimData::rebound) return volume;
  const Claim& target = claim.target;
  CHECK(claim.restores(Claim::Kind::local) && !target.node.empty());
  json::set(volume, {"metadata", "name"}, json::Value(target.volume));
  json::erase(volume, {"metadata", "annotations", "tripod.dev/claimed-as"});
  kube::set_annotation(volume, "tripod.dev/reclaimed-by", target.node);
  json::set(volume, {"spec", "local", "path"}, json::Value(target.path));
  const json::Object on_node{{"key", "kubernetes.io/hostname"},
                             {"operator", "In"},
                             {"values", json::Array{json::Value(target.node)}}};
  json::set(volume, {"spec", "nodeAffinity", "required", "nodeSelectorTerms"},
            json::Array{json::Object{{"matchExpressions", json::Array{on_node}}}});
  return volume;
}

}  // namespace tripod::operations
