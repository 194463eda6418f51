#pragma once
// The one way in which an operation waits for something.
//
//   for (Wait wait(*context);;) {
//     const Board now = co_await inspect(context, host);
//     if (now.is_ready()) co_return now;
//     CO_TRY(co_await wait.or_fail(refuse("{} has not become ready", host)));
//   }

#include "firmware/admin/console.h"
#include "platform/os/clock.h"

namespace tripod::operations {

struct Context;

/// It begins when it is made. The context outlives it.
class Wait {
 public:
  /// For at most the context's timeout.
  explicit Wait(const Context& context);
  Wait(const Context& context, Duration timeout, Duration interval = std::chrono::seconds(1));
  Wait(os::Clock& clock, Console& console, Duration timeout, Duration interval);

  /// Pauses before the next poll. Once the time is up, it fails with `error` instead.
  Task<Result<>> or_fail(std::unexpected<Error> error);
  /// The same for a wait whose timeout is no failure. False: the time is up.
  Task<Result<bool>> next();
  /// Shows what it waits for, unless that is the line which it has shown last.
  void report(std::string line);
  /// Begins the timeout anew, because the work has advanced.
  void restart() { deadline_ = clock_.now() + timeout_; }
  bool is_over() const { return clock_.now() > deadline_; }

 private:
  os::Clock& clock_;
  Console& console_;
  Duration timeout_;
  Duration interval_;
  MonotonicTime deadline_;
  std::string reported_;
};

/// Repeats a call until it succeeds or fails with not_found, for at most `timeout`.
template <typename Attempt>
auto retry(Context* context, Duration timeout, Attempt attempt) -> decltype(attempt()) {
  for (Wait wait(*context, timeout);;) {
    auto result = co_await attempt();
    if (result || result.error() == ErrorCode::not_found) co_return result;
    CO_TRY(co_await wait.or_fail(std::unexpected(result.error())));
  }
}

/// Runs `work` to its end, also in a cancelled scope.
Task<void> uncancelled(Task<void> work);

}  // namespace tripod::operations
