#pragma once
// Asks a cluster for all that firmware/apps needs.

#include "firmware/admin/boards/inventory.h"
#include "firmware/apps/snapshot.h"

namespace tripod::operations {

/// Reads one page at a time, and does not retry.
Task<Result<apps::Snapshot>> read_app_snapshot(Context* context, const Cluster* cluster);

}  // namespace tripod::operations
