#pragma once
// Which boards a restore of the whole cluster takes, and what is lost by it. Pure.

#include "firmware/backup/backup_file.h"
#include "firmware/operations/provisioning/steps.h"
#include "firmware/protocol/requests/backups.h"

namespace tripod::operations {

struct RestoreFacts {
  WallTime backup_time = {};
  std::vector<SavedVolume> saved = {};  // the backup's replicated volumes
  Cluster found = {};                   // the boards that may be overwritten, and the blank ones
  std::vector<Member> wanted = {};      // in the order of the site's profiles
  std::vector<Board> boards = {};       // one for each of `wanted`
  std::vector<Member> left_out = {};
  std::set<std::string> repository_targets = {};  // from which the boards read the files of claims
  TextList unsaved_folders = {};                  // of claims that the backup lacks
  std::string copy_note = {};                     // empty unless the original runs beside it
};

/// Sets `boards`. If the request names fewer boards than are missing, the cluster comes back with
/// fewer: the others leave `site`, and move from `wanted` to `left_out`.
Result<> choose_restore_targets(const protocol::Restore& request, Site& site, RestoreFacts& facts);
Result<Plan> plan_restore(const RestoreFacts& facts);
/// Adds `recover` to the remedies of a refusal, if that could keep newer data than the backup's.
std::unexpected<Error> offer_recovery(const Cluster& found, Error refusal);

}  // namespace tripod::operations
