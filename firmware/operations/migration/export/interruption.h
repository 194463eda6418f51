#pragma once
// Lets a command clean up when it is interrupted. For the command line only. Loop thread only.

#include "firmware/operations/context.h"
#include "platform/async/sync.h"

namespace tripod::operations {

/// Cancels `work` on SIGINT, SIGTERM and, unless under nohup, SIGHUP. A further SIGINT ends the
/// process. `work` must ask no question, because that cannot be cancelled.
Task<Result<>> run_interruptibly(Context* context, Task<Result<>> work);

/// Runs `work` to its end, also in a cancelled scope.
Task<void> uncancelled(Task<void> work);

}  // namespace tripod::operations
