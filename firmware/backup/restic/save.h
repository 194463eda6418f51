#pragma once
// A scheduled backup into a repository of restic (README.md).

#include "firmware/admin/boards/inventory.h"
#include "firmware/backup/lease.h"

namespace tripod::operations {

/// What to do if the target has no repository. `replace` creates one with a warning.
enum class MissingRepository : std::uint8_t { create, replace, refuse };

/// A claim that cannot be read is no failure, but missing. `config` is that of this board.
/// Fails with `corrupt` if the repository is damaged.
Task<Result<protocol::BackupRecord>> save_to_repository(Context* context, const Cluster* cluster,
                                                        const node::Config* config,
                                                        BackupLease* lease,
                                                        MissingRepository missing);

}  // namespace tripod::operations
