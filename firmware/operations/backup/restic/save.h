#pragma once
// A scheduled backup into a repository of restic (README.md).

#include "firmware/operations/backup/lease.h"
#include "firmware/operations/client/inventory.h"

namespace tripod::operations {

/// A claim that cannot be read is no failure, but missing. `config` is that of this board.
/// Fails with `corrupt` if the repository is damaged.
Task<Result<management::BackupRecord>> save_to_repository(Context* context, const Cluster* cluster,
                                                          const node::Config* config,
                                                          BackupLease* lease, bool may_create);

}  // namespace tripod::operations
