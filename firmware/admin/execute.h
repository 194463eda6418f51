#pragma once
// The frame around every operation.

#include "firmware/admin/context.h"

namespace tripod::operations {

/// Runs it, ends the work that a failure has left on the boards, releases its lock, and notes in
/// the owner's folder which cluster that belongs to. Cancel its scope to interrupt it.
Command execute(Context* context, Command operation);

/// Stops the latest work first, and warns of what goes on. execute() does this after a failure.
Task<void> stop_pending_work(Context* context);

}  // namespace tripod::operations
