#include "firmware/alerts/known_addresses.h"

#include <gtest/gtest.h>

#include "platform/async/sync.h"
#include "platform/base/text.h"
#include "platform/sim/board.h"

namespace tripod::alerts {
namespace {

using namespace std::chrono_literals;
using Addresses = KnownAddresses::Addresses;

class KnownAddressesTest : public testing::Test, public os::Network {
 public:
  Result<std::unique_ptr<os::Listener>> listen(const os::Address&, Accept) override {
    fatal("unused");
  }
  std::unique_ptr<os::Operation> connect(const os::Address&, Connected) override {
    fatal("unused");
  }
  std::unique_ptr<os::Operation> resolve(const std::string&, Resolved done) override {
    ++lookups;
    return board.clock().call_at(board.clock().now() + delay,
                                 [this, done = std::move(done)]() mutable {
                                   Resolved own = std::move(done);
                                   own(answer);
                                 });
  }

  /// A monitor that has just started.
  KnownAddresses& restart() {
    const os::World w = board.world();
    return known.emplace(os::World{w.executor, w.clock, *this, w.storage, w.storage_lane,
                                   w.log_lane, w.crypto_lane, w.entropy, w.board, w.log},
                         "/addresses");
  }
  static Task<void> look_up(KnownAddresses* known, std::string* text) {
    const auto found = co_await async::resolve(*known, "push.example");
    *text = found ? join(*found, " ") : "none";
    co_await known->save({"push.example"});
  }
  static Task<void> refresh(KnownAddresses* known) { co_await known->refresh("push.example"); }
  /// What is known after four seconds.
  std::string look_up() {
    std::string text = "waiting";
    Scope scope(board.queue());
    scope.spawn(look_up(&*known, &text));
    simulation.run_for(4s);
    const std::string seen = text;
    simulation.run_for(1min);
    return seen;
  }

  sim::Simulation simulation{1};
  sim::Links links{simulation};
  sim::SimFabric fabric{simulation, links};
  sim::SimBoard board{simulation, fabric, "board", "10.0.0.1"};
  Result<Addresses> answer = Addresses{"192.0.2.1", "192.0.2.2"};
  Duration delay = 1ms;
  int lookups = 0;
  std::optional<KnownAddresses> known;
};

TEST_F(KnownAddressesTest, outlive_the_name_server_and_a_restart) {
  restart();
  EXPECT_EQ(look_up(), "192.0.2.1 192.0.2.2");
  answer = fail(ErrorCode::unavailable, "temporary failure");
  EXPECT_EQ(look_up(), "192.0.2.1 192.0.2.2");
  restart();
  delay = 10s;
  EXPECT_EQ(look_up(), "192.0.2.1 192.0.2.2");
  delay = 1ms;
  answer = Addresses{"192.0.2.3"};
  EXPECT_EQ(look_up(), "192.0.2.3");
}

TEST_F(KnownAddressesTest, end_with_their_name_unless_it_is_the_clusters_own) {
  restart();
  look_up();
  answer = fail(ErrorCode::not_found, "no such name");
  EXPECT_EQ(look_up(), "none");
  restart().set_local("push.example", {"10.0.0.200"});
  EXPECT_EQ(look_up(), "10.0.0.200");
  restart();
  EXPECT_EQ(look_up(), "10.0.0.200");
}

TEST_F(KnownAddressesTest, are_refreshed_once_an_hour) {
  restart();
  for (int minute = 0; minute < 90; ++minute) {
    Scope scope(board.queue());
    scope.spawn(refresh(&*known));
    simulation.run_for(1min);
  }
  EXPECT_EQ(lookups, 2);
}

}  // namespace
}  // namespace tripod::alerts
