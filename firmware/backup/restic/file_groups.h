#pragma once
// The replicated volumes of a backup file. Those of one pod are saved as of one moment.

#include "firmware/backup/restic/claim_groups.h"

namespace tripod::operations {

/// Adds each volume, or the reason why it cannot be read. Fails only if `writer` does.
Task<Result<>> save_volumes(Context* context, const Cluster* cluster, Volumes volumes,
                            BackupWriter* writer);

}  // namespace tripod::operations
