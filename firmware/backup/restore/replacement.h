#pragma once
// What `volume restore` and `volume undo` share: they stop the pods of one claim, set its data
// aside, give it others, and see its pods come back. Loop thread only.

#include "firmware/backup/volume_transfer.h"
#include "firmware/claims/volumes/claim_pause.h"
#include "firmware/claims/volumes/volume_plans.h"

namespace tripod::operations {

class Replacement {
 public:
  /// `claim` is "namespace/name". `cluster` outlives it.
  Replacement(Context* context, const Cluster* cluster, const std::string& claim, bool stops_pods);

  /// Fills in the claim, its pods and what they lose. For a replicated claim, also whether its
  /// primary's board can keep its present data.
  Task<Result<>> observe(ClaimRestoreFacts* facts);

  const ClaimPause& pause() const { return pause_; }
  /// import_from() during the pause. It sets the present data aside if observe() has found room.
  Task<Result<std::string>> import(const VolumeListing* listing, Volume volume,
                                   ImportSource source);

  /// Waits for the pods that were stopped, and adds to `output` what has become of them and of the
  /// replaced data.
  Command finish(Output output);

 private:
  Task<Result<>> fill_and_keep(Transfer* upload, const ImportSource* source, Volume volume);

  Context* context_;
  const Cluster* cluster_;
  std::string claim_;
  bool stops_pods_;
  ClaimPause pause_;
  std::int64_t ready_pods_ = 0;
  std::optional<Board> keeper_;  // of a replicated claim's present data
};

struct ListedReplacement {
  std::string board;
  protocol::ReplacedData data;
};

/// The newest first. Pure.
std::vector<ListedReplacement> list_replaced_data(const Cluster& cluster);
Remedy undo_remedy(const protocol::ReplacedData& data);
/// For `volume list`.
void add_replaced_data(const Cluster& cluster, Output& output);

}  // namespace tripod::operations
