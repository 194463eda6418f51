#pragma once
// How an operation with a dry run finds its boards.

#include "firmware/admin/boards/lock.h"

namespace tripod::operations {

/// lock_cluster(). A dry run takes no lock, and leaves the owner's folder as it is.
inline Task<Result<Cluster>> find_or_lock_cluster(Context* context, bool dry_run,
                                                  Browse browse = Browse::if_missing) {
  if (!dry_run) co_return co_await lock_cluster(context, browse);
  Result<Cluster> cluster = co_await find_cluster(context, browse);
  context->confirmed_id.clear();
  co_return cluster;
}

}  // namespace tripod::operations
