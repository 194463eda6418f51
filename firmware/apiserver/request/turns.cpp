#include "firmware/apiserver/request/turns.h"

#include <algorithm>

namespace tripod::apiserver {

namespace {

Task<Result<>> wait_for(async::Oneshot<void> called) {
  co_return co_await called;
}

}  // namespace

Task<Result<>> Turns::Turn::come(quota::Owner owner) {
  owner_ = std::move(owner);
  if (come_at_once()) co_return Result<>{};
  const auto is_own = [&](const Waiter& each) {
    return each.owner == owner_ && !each.called.done();
  };
  if (std::ranges::count_if(turns_.waiting_, is_own) >= waiting_max)
    co_return fail(ErrorCode::exhausted, "too many requests of this user wait");
  co_return co_await again();
}

Task<Result<>> Turns::Turn::again() {
  if (come_at_once()) co_return Result<>{};
  const async::Oneshot<void> called;
  turns_.waiting_.push_back({owner_, called});
  CO_TRY(co_await async::with_timeout(turns_.clock_, turns_.patience_, wait_for(called)));
  works_ = true;
  co_return Result<>{};
}

bool Turns::Turn::come_at_once() {
  if (works_ || owner_.caller() == quota::Caller::component) return true;
  if (std::ranges::count(turns_.working_, owner_) >= at_once_max) return false;
  turns_.working_.push_back(owner_);
  works_ = true;
  return true;
}

void Turns::Turn::leave() {
  if (!std::exchange(works_, false)) return;
  turns_.left_.push_back(owner_);
  if (turns_.next_pass_) return;
  turns_.next_pass_ = turns_.clock_.call_at(turns_.clock_.now(), [&turns = turns_] {
    turns.next_pass_.reset();
    for (const quota::Owner& owner : std::exchange(turns.left_, {})) turns.pass_on(owner);
  });
}

void Turns::pass_on(const quota::Owner& owner) {
  while (true) {
    const auto next = std::ranges::find(waiting_, owner, &Waiter::owner);
    if (next == waiting_.end()) break;
    async::Oneshot<void> called = std::move(next->called);
    waiting_.erase(next);
    if (called.done()) continue;  // it has given up
    called.set();
    return;
  }
  working_.erase(std::ranges::find(working_, owner));
}

}  // namespace tripod::apiserver
