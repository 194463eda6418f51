#pragma once
// Which snapshots of a repository stay. Pure.

#include "firmware/backup/restic/catalog.h"

namespace tripod::operations {

/// As the flags --keep-last, --keep-daily and so on of `restic forget`, in UTC.
struct RetentionPolicy {
  std::size_t last = 1;
  std::size_t daily = 0;
  std::size_t weekly = 0;
  std::size_t monthly = 0;
};

/// The ids to forget once `newest` is stored. `claims` are the present ones. A backup stays whole
/// if any of these holds:
/// - The policy keeps it among all backups of its cluster, or among the complete ones.
/// - It has the newest snapshot of its quality of a claim that exists.
/// - It is no older than all that the policy keeps, and has such a snapshot of a deleted claim, or
///   the policy keeps it among the snapshots of that quality of a claim that exists.
/// What failed attempts have left goes, unless it is the only copy of a claim.
std::vector<std::string> surplus_snapshots(const RepositorySnapshots& snapshots,
                                           const StoredBackup& newest,
                                           const RetentionPolicy& policy,
                                           const std::vector<protocol::Claim>& claims);

}  // namespace tripod::operations
