#include "firmware/admin/wait.h"

#include "firmware/admin/context.h"
#include "platform/async/sync.h"

namespace tripod::operations {

Wait::Wait(const Context& context) : Wait(context, context.timeout) {}

Wait::Wait(const Context& context, Duration timeout, Duration interval)
    : Wait(context.world.clock, context.console, timeout, interval) {}

Wait::Wait(os::Clock& clock, Console& console, Duration timeout, Duration interval)
    : clock_(clock),
      console_(console),
      timeout_(timeout),
      interval_(interval),
      deadline_(clock.now() + timeout) {}

Task<Result<>> Wait::or_fail(std::unexpected<Error> error) {
  if (CO_TRY(co_await next())) co_return Result<>{};
  co_return error;
}

Task<Result<bool>> Wait::next() {
  if (is_over()) co_return false;
  CO_TRY(co_await async::sleep_for(clock_, interval_));
  co_return true;
}

void Wait::report(std::string line) {
  if (line == reported_) return;
  reported_ = std::move(line);
  console_.progress(reported_);
}

Task<void> uncancelled(Task<void> work) {
  Scope scope((co_await async::current_scope()).executor());
  scope.spawn(std::move(work));
  co_await scope.join();
}

}  // namespace tripod::operations
