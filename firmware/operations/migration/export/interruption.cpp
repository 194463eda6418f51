#include "firmware/operations/migration/export/interruption.h"

#include "platform/async/child_scope.h"
#include "platform/linux/signals.h"

namespace tripod::operations {
namespace {

Task<void> store_interruptible(Task<Result<>> work, Result<>* result) {
  *result = co_await std::move(work);
}

}  // namespace

Task<Result<>> run_interruptibly(Context* context, Task<Result<>> work) {
  // The loop keeps its callbacks for longer than this call lasts.
  const auto scope = std::make_shared<async::ChildScope>(co_await async::current_scope());
  for (const int number : {SIGINT, SIGTERM, SIGHUP}) {
    if (number == SIGHUP && linux_os::is_signal_ignored(number)) continue;
    context->machine.loop().on_signal(number, [context, weak = std::weak_ptr(scope)] {
      linux_os::restore_default_action(SIGINT);
      const auto running = weak.lock();
      if (!running || running->cancelled()) return;
      context->progress("interrupted; cleaning up");
      running->cancel();
    });
  }
  Result<> result;
  scope->spawn(store_interruptible(std::move(work), &result));
  co_await scope->join();
  if (!result && scope->cancelled())
    co_return fail(ErrorCode::cancelled, "interrupted; run the same command again to continue");
  co_return result;
}

Task<void> uncancelled(Task<void> work) {
  Scope scope((co_await async::current_scope()).executor());
  scope.spawn(std::move(work));
  co_await scope.join();
}

}  // namespace tripod::operations
