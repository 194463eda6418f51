#pragma once
// `tripod volume restore` from a repository, and `tripod volume undo`.

#include "firmware/claims/volumes/inventory.h"
#include "firmware/protocol/requests/backups.h"

namespace tripod::operations {

Command restore_one_claim(Context* context, Cluster cluster,
                          const protocol::RestoreVolume* request);
Command undo_one_claim(Context* context, Cluster cluster, const protocol::UndoVolume* request);

/// The answer to --if-lost for a claim that has its data.
Output report_not_lost(const std::string& claim, const std::string& volume,
                       const std::string& board);

}  // namespace tripod::operations
