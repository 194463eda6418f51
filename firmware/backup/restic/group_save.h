#pragma once
// Has the boards save the claims of a backup into the repository, group by group.

#include "firmware/backup/restic/claim_groups.h"

namespace tripod::operations {

using SaveOutcomes = std::map<std::string, ClaimJobOutcome>;  // by volume

/// `request` has the repository and the backup's name. A claim that cannot be read has an error,
/// and one that was deleted meanwhile has no outcome.
Task<SaveOutcomes> save_claim_groups(Context* context, const Cluster* cluster,
                                     std::vector<Claim> claims, ClaimRequest request);

}  // namespace tripod::operations
