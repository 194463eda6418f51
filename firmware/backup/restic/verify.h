#pragma once
// Reads back what a repository has been sent.

#include "firmware/backup/lease.h"
#include "firmware/backup/restic/claims.h"
#include "firmware/backup/restic/restic.h"

namespace tripod::operations {

/// Their ids, sorted.
Task<Result<std::vector<std::string>>> list_packs(const Restic* restic);

/// Whether the repository has none of these snapshots. It starts restic only if tripod's own client
/// does not see that.
Task<Result<bool>> are_snapshots_gone(Context* context, const Restic* restic,
                                      RepositoryAccess access, std::vector<std::string> ids);

struct Verification {
  Context* context;
  const Restic* restic;
  RepositoryAccess access;
  BackupLease* lease;
  std::vector<std::string> packs;  // from list_packs(), after the last write
  std::int64_t parts;
};

/// Reads each of `packs` that `index` does not have as verified, the repository's index and trees,
/// and the next of `parts` parts of all data, unless that is 0. Then `index` says so. Fails with
/// `corrupt` if it finds damage, and with `conflict` if it sees that another board has the Lease.
Task<Result<>> verify_repository(Verification job, RepositoryIndex* index);

}  // namespace tripod::operations
