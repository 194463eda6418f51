#pragma once
// Reads back what a repository has been sent.

#include "firmware/operations/backup/restic/claims.h"
#include "firmware/operations/backup/restic/restic.h"

namespace tripod::operations {

/// Reads each pack that `index` does not have as verified, the repository's index and trees, and
/// the next of `parts` parts of all data, unless that is 0. Then `index` says so. Fails with
/// `corrupt` if it finds damage.
Task<Result<>> verify_repository(Context* context, const Restic* restic, std::int64_t parts,
                                 RepositoryIndex* index);

}  // namespace tripod::operations
