#pragma once
// Work that takes longer than one request.

#include "firmware/admin/boards/board.h"
#include "firmware/management/protocol.h"
#include "platform/async/child_scope.h"

namespace tripod::operations {

struct BoardJob {
  json::Value request;  // for POST /v1/job
  std::string work;     // a phrase: "the restore of shop/db"
  bool is_stoppable = false;
  bool waits = true;  // for another job to end; else it fails with `conflict`
};

/// Starts the job, shows its progress, and returns its last report. If another job is under way, it
/// waits for that first, for at most the context's timeout.
///
/// After an interruption or a loss of contact, it stops the job before it fails, so that its caller
/// may clean up. A job that was not seen to end stays in the context's pending work.
Task<Result<management::JobReport>> run_board_job(Context* context, Board board, BoardJob job);
/// Whether such a job may still be running.
bool has_pending_job(const Context& context);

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
