#pragma once
// Keeps two disruptive operations from running at once, without a quorum: an operation holds the
// lock of every board that answers (firmware/management/command_lock.h). Boards are locked in the
// order of their names, so two operations cannot each hold a part for good.

#include "firmware/admin/boards/inventory.h"

namespace tripod::operations {

/// find_cluster() for a disruptive operation. Waits for another one to end, for at most the
/// context's timeout, and rolls back the trials that an interrupted one has left. The lock is held
/// until execute() returns.
Task<Result<Cluster>> lock_cluster(Context* context, Browse browse = Browse::if_missing);
/// The same, but a dry run takes no lock, and leaves the owner's folder as it is.
Task<Result<Cluster>> find_or_lock_cluster(Context* context, bool dry_run,
                                           Browse browse = Browse::if_missing);
/// The same for the boards that survey() has found. It looks again if they may have changed since.
Task<Result<Cluster>> lock_boards(Context* context, Cluster cluster, Browse browse);
/// The same for an operation that also works without the management API. No board answers in the
/// result then.
Task<Result<Cluster>> lock_if_managed(Context* context);
/// Before each disruptive step: locks the boards again that have restarted. Fails if another
/// operation has taken over.
Task<Result<>> renew_lock(Context* context);
Task<void> release_lock(Context* context);

}  // namespace tripod::operations
