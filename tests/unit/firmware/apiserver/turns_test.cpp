#include "firmware/apiserver/request/turns.h"

#include <gtest/gtest.h>

#include "tests/unit/platform/http/support.h"

namespace tripod::apiserver {
namespace {

class TurnsTest : public testing::Test {
 protected:
  ~TurnsTest() override {
    for (const auto& request : requests_) request->scope.cancel();
    executor_.run();
    requests_.clear();
  }

  struct Request {
    Request(os::Executor& executor, Turns& turns) : turn(turns), scope(executor) {}
    Turns::Turn turn;
    bool works = false;
    Scope scope;
  };
  Request& ask(const quota::Owner& owner) {
    Request& request = *requests_.emplace_back(std::make_unique<Request>(executor_, turns_));
    request.scope.spawn(come(&request, owner));
    executor_.run();
    return request;
  }
  static Task<void> come(Request* request, quota::Owner owner) {
    request->works = (co_await request->turn.come(std::move(owner))).has_value();
  }
  static Task<Result<>> is_set(async::Oneshot<void> event) { co_return co_await event; }
  static Task<void> wait(Request* request, async::Oneshot<void> event, bool* done) {
    std::ignore = co_await request->turn.aside(is_set(std::move(event)));
    *done = true;
  }
  void leave(Request& request) {
    request.turn.leave();
    next_pass();
  }
  void next_pass() {
    executor_.run();
    clock_.advance(Duration::zero());
    executor_.run();
  }

  static constexpr Duration patience = std::chrono::seconds(60);
  http::test::QueueExecutor executor_;
  http::test::ManualClock clock_{executor_};
  quota::Ledger ledger_{quota::Limits()};
  quota::Owner anna_ = ledger_.owner(quota::Caller::user, "anna");
  Turns turns_{clock_, patience};
  std::vector<std::unique_ptr<Request>> requests_;
};

TEST_F(TurnsTest, a_few_of_one_user_work_and_the_others_wait_in_order) {
  std::vector<Request*> working;
  for (int i = 0; i < Turns::at_once_max; ++i) working.push_back(&ask(anna_));
  for (const Request* each : working) EXPECT_TRUE(each->works);
  Request& fifth = ask(anna_);
  Request& sixth = ask(anna_);
  EXPECT_FALSE(fifth.works);
  EXPECT_TRUE(ask(ledger_.owner(quota::Caller::user, "berta")).works) << "waits for nobody else's";
  leave(*working[0]);
  EXPECT_TRUE(fifth.works);
  EXPECT_FALSE(sixth.works);
  leave(*working[0]);
  EXPECT_FALSE(sixth.works) << "it had left already";
  leave(fifth);
  EXPECT_TRUE(sixth.works);
}

TEST_F(TurnsTest, those_who_work_without_a_pause_are_few_in_each_pass_of_the_loop) {
  for (int i = 0; i < 3 * Turns::at_once_max; ++i) {
    Request& request = ask(anna_);
    EXPECT_EQ(request.works, i < Turns::at_once_max);
    if (request.works) request.turn.leave();
  }
  next_pass();
  EXPECT_TRUE(requests_[Turns::at_once_max]->works);
  EXPECT_FALSE(requests_.back()->works);
}

TEST_F(TurnsTest, who_gives_up_leaves_no_hole) {
  Request& first = ask(anna_);
  for (int i = 1; i < Turns::at_once_max; ++i) ask(anna_);
  Request& impatient = ask(anna_);
  Request& patient = ask(anna_);
  impatient.scope.cancel();
  executor_.run();
  leave(first);
  EXPECT_TRUE(patient.works);
}

TEST_F(TurnsTest, the_queue_of_one_user_is_bounded) {
  for (int i = 0; i < Turns::at_once_max + Turns::waiting_max; ++i) ask(anna_);
  Request& last = *requests_.back();
  EXPECT_FALSE(last.scope.idle());
  const Request& refused = ask(anna_);
  EXPECT_TRUE(refused.scope.idle());
  EXPECT_FALSE(refused.works);
  const quota::Owner other = ledger_.owner(quota::Caller::user, "other");
  for (int i = 0; i < Turns::at_once_max; ++i) ask(other);
  EXPECT_FALSE(ask(other).scope.idle()) << "another user may still wait";
  last.scope.cancel();
  executor_.run();
  EXPECT_FALSE(ask(anna_).scope.idle()) << "a cancelled request does not count";
}

TEST_F(TurnsTest, nobody_waits_for_ever) {
  Request& first = ask(anna_);
  for (int i = 1; i < Turns::at_once_max; ++i) ask(anna_);
  Request& late = ask(anna_);
  clock_.advance(patience);
  EXPECT_TRUE(late.scope.idle());
  EXPECT_FALSE(late.works);
  Request& next = ask(anna_);
  leave(first);
  EXPECT_TRUE(next.works);
}

TEST_F(TurnsTest, who_waits_for_something_else_lets_others_work) {
  Request& first = ask(anna_);
  for (int i = 1; i < Turns::at_once_max; ++i) ask(anna_);
  Request& next = ask(anna_);
  async::Oneshot<void> quorum;
  bool done = false;
  first.scope.spawn(wait(&first, quorum, &done));
  next_pass();
  EXPECT_TRUE(next.works);
  quorum.set();
  executor_.run();
  EXPECT_FALSE(done) << "there are enough at work";
  leave(next);
  EXPECT_TRUE(done);
}

TEST_F(TurnsTest, who_comes_only_at_once_does_not_wait) {
  Request& first = ask(anna_);
  for (int i = 1; i < Turns::at_once_max; ++i) ask(anna_);
  leave(first);
  EXPECT_TRUE(first.turn.come_at_once());
  leave(first);
  EXPECT_TRUE(ask(anna_).works);
  EXPECT_FALSE(first.turn.come_at_once());
}

TEST_F(TurnsTest, components_work_at_once) {
  const quota::Owner admin = ledger_.owner(quota::Caller::component, "admin");
  for (int i = 0; i < 100; ++i) EXPECT_TRUE(ask(admin).works);
}

}  // namespace
}  // namespace tripod::apiserver
