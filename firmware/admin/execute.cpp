#include "firmware/admin/execute.h"

#include "firmware/admin/boards/lock.h"
#include "platform/async/sync.h"

namespace tripod::operations {
namespace {

constexpr Duration stop_timeout = std::chrono::minutes(1);

}  // namespace

Task<void> stop_pending_work(Context* context) {
  while (!context->pending_work.empty()) {
    const PendingWork work = std::move(context->pending_work.back().second);
    context->pending_work.pop_back();
    std::string left = work.description;
    if (work.stop) {
      const Result<> stopped =
          co_await async::with_timeout(context->world.clock, stop_timeout, work.stop());
      if (stopped) continue;
      left += ": " + stopped.error().message;
    }
    context->warn(left, {.remedies = work.remedies});
  }
}

Command execute(Context* context, Command operation) {
  auto output = co_await std::move(operation);
  // A cancelled call looks like a board that is off, so the operation's own error may be false.
  // Ctrl-C at a question has cancelled no call.
  const bool is_declined = !output && details_of(output.error()).override_flag == "yes";
  if (!output && !is_declined && (co_await async::current_scope()).cancelled())
    output = fail(ErrorCode::cancelled, "interrupted; run it again to finish it");
  if (!output || output->exit_code != 0) co_await uncancelled(stop_pending_work(context));
  context->pending_work.clear();
  co_await release_lock(context);
  co_await context->close();
  if (!output || context->confirmed_id.empty()) co_return output;
  // Only the restore that has recorded two ids knows which of them stays.
  // An unreadable id may be that of another cluster.
  if (context->expected_ids.size() > 1 || !check_id_readable(*context)) co_return output;
  // The folder may be read-only; the addresses in it identify the cluster then.
  std::ignore = record_cluster(*context, {context->confirmed_id});
  co_return output;
}

}  // namespace tripod::operations
