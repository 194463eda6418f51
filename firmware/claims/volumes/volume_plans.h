#pragma once
// The plans of the operations that replace, repair or delete the data of one claim. Pure.

#include "firmware/claims/volumes/volume.h"
#include "firmware/health/inventory.h"
#include "firmware/protocol/requests/backups.h"

namespace tripod::operations {

/// The pods that a hold on the claim stops. Fails if nothing would start one of them again.
Result<Plan> plan_pod_stops(const json::Array& pods, const std::string& claim);

struct ClaimRestoreFacts {
  std::string claim = {};
  json::Array pods = {};  // that use it, on boards that answer
  Result<> holds_are_known = {};
  std::string why_not_kept = {};  // its present data; empty: they are set aside
  Plan side_losses = {};          // outside the claim
  // Of the backup:
  std::string saved_claim = {};
  std::string time = {};
  std::int64_t saved_bytes = 0;
  std::string contents = {};  // a phrase; empty: `saved_bytes` says it all
  std::string caveat = {};
  // Of a replicated claim:
  std::optional<Volume> volume = {};
  // Of a local one:
  std::string board = {};
  std::string new_board = {};
  bool has_files = false;
  bool is_out_of_reach = false;  // its folder may have survived on a board that does not answer
  std::optional<std::uint64_t> bytes = {};
  std::int64_t lacking_bytes = 0;  // of room on new_board
};
/// The refusals of plan_claim_restore() that need no backup.
Result<> check_restorable(const Volume& volume, const protocol::RestoreVolume& request);
Result<Plan> plan_claim_restore(const ClaimRestoreFacts& facts,
                                const protocol::RestoreVolume& request);

/// `board` has the stale copy, or else is the reason why no board has one.
Result<Plan> plan_promotion(const Volume& volume, const Result<std::string>& board);
/// `is_running`: a repair is under way.
Result<Plan> plan_repair(const Volume& volume, bool is_running);

struct KeptData {
  protocol::OldData old = {};
  std::string warning = {};  // why the claim may lack what they have; empty: it has it all
  std::optional<std::uint64_t> bytes = {};
};
struct OldDataFacts {
  std::string claim = {};
  std::vector<KeptData> kept = {};
  std::optional<health::InventoryEntry> present = {};
  std::string state = {};  // of its present volume, if that is replicated
};
/// `is_unattended`: nobody will read the question.
Result<Plan> plan_old_data_removal(const OldDataFacts& facts, bool is_unattended);

}  // namespace tripod::operations
