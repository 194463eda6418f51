#pragma once
// Where the data of each claim of a restored namespace come from. Pure.

#include "firmware/backup/namespaces/choose_backup.h"
#include "firmware/claims/objects/plan.h"
#include "firmware/claims/volumes/inventory.h"

namespace tripod::operations {

enum class ClaimData : std::uint8_t {
  kept,     // the claim exists
  rebound,  // to its old volume
  restored,
  empty,
};

struct PlannedClaim {
  objects::PlannedObject* object = nullptr;
  ClaimData data = ClaimData::empty;
  Claim saved = {};
  json::Value saved_volume = {};  // its PersistentVolume; null if it was not bound
  SavedVolume image = {};         // if the backup is a file
  Claim target = {};              // the name of a replicated volume is not known before it is made
  std::int64_t size_bytes = 0;    // of a replicated volume
  std::string detail = {};        // follows what is said of `data`
  bool has_volume = false;        // an interrupted run has made it
  bool has_unused_data = false;   // in the backup, because it keeps its own
  bool is_done = false;

  bool restores(Claim::Kind kind) const {
    return data == ClaimData::restored && saved.kind == kind;
  }
};

struct ClaimFacts {
  const NamespaceBackup* backup = nullptr;
  std::vector<SavedVolume> images = {};  // in a backup file
  bool is_renamed = false;
  bool skips_data = false;
  bool is_backup_named = false;  // by the user, who then gets its data even if they are doubtful
  // The running cluster:
  Inventory inventory = {};
  std::vector<json::Value> volumes = {};
  std::vector<json::Value> classes = {};
  std::vector<json::Value> pods = {};  // of the namespace
  std::string local_volume_dir = {};
};

/// Also fits the object to its volume. `existing` may be null. A new local volume gets the name
/// `unused_name`, and has no board yet. Fails if the claim cannot come back as it should.
Result<PlannedClaim> plan_claim(objects::PlannedObject& object, const json::Value* existing,
                                const ClaimFacts& facts, const std::string& unused_name);
/// The data that its restore overwrites.
std::optional<Loss> loss_of(const PlannedClaim& claim);
/// The PersistentVolume of a claim that is rebound, or whose folder is restored.
json::Value volume_for_claim(const PlannedClaim& claim, const json::Value& stored_claim);

}  // namespace tripod::operations
