#pragma once
// Settings that each board accepts, but that break the cluster. A trial would not notice them, or
// could not undo them.

#include "firmware/admin/changes/changes.h"

namespace tripod::operations {

/// Fails if the changes lock the user out, leave no controller manager or scheduler, or give the
/// boards different ranges for Services. --force passes.
Task<Result<>> check_cluster_settings(Context* context, const std::vector<Change>* changes,
                                      Overrides overrides);

/// Warns of ignored settings, and of the problems that `tripod status` would name afterwards.
Task<void> warn_of_consequences(Context* context, const std::vector<Change>* changes);

}  // namespace tripod::operations
