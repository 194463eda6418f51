#pragma once
// Work that takes longer than one request.

#include "firmware/admin/boards/board.h"
#include "firmware/management/protocol.h"
#include "platform/async/child_scope.h"

namespace tripod::operations {

/// Starts a job by POST /v1/job, shows its progress, and returns its last report. If another job is
/// under way, it waits for that first, for at most the context's timeout.
Task<Result<management::JobReport>> run_board_job(Context* context, Board board,
                                                  json::Value request);

using Keepalive = std::function<Task<Result<>>()>;
/// Calls `keepalive` every 30 s, whatever it returns, until the scope is cancelled.
Task<void> repeat_keepalive(Context* context, Keepalive keepalive);

/// Runs `work`, and repeat_keepalive() beside it.
template <typename T>
Task<T> with_keepalive(Context* context, Keepalive keepalive, Task<T> work) {
  async::ChildScope scope(co_await async::current_scope());
  scope.spawn(repeat_keepalive(context, std::move(keepalive)));
  T result = co_await std::move(work);
  scope.cancel();
  co_await scope.join();
  co_return result;
}

}  // namespace tripod::operations
