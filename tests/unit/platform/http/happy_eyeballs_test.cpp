#include "platform/http/happy_eyeballs.h"

#include <gtest/gtest.h>

#include "tests/unit/firmware/support/virtual_loop.h"

namespace tripod::http {
namespace {

/// IPv6 never answers, 192.0.2.1 accepts, and all others refuse.
struct HappyEyeballs : testing::Test, os::Network {
  Result<std::unique_ptr<os::Listener>> listen(const os::Address&, Accept) override {
    return nullptr;
  }
  std::unique_ptr<os::Operation> resolve(const std::string&, Resolved) override { return nullptr; }
  std::unique_ptr<os::Operation> connect(const os::Address& address, Connected done) override {
    trace += std::format("{} at {}; ", address.ip,
                         std::chrono::round<std::chrono::milliseconds>(loop.now() - began).count());
    if (address.ip.contains(':')) return nullptr;
    return loop.call_at(loop.now(), [address, done = std::move(done)]() mutable {
      if (address.ip == "192.0.2.1") return done(std::unique_ptr<os::Stream>());
      done(fail(ErrorCode::refused, "refused"));
    });
  }

  Task<void> attempt(std::vector<std::string> ips) {
    const auto stream = co_await connect_to_any(&loop, this, &ips, 443);
    trace += std::format("{}, {} left", stream ? "connected" : stream.error().message, ips.size());
  }
  std::string run(std::vector<std::string> ips) {
    Scope scope(loop);
    scope.spawn(attempt(std::move(ips)));
    EXPECT_TRUE(loop.run_until([&] { return scope.idle(); }, std::chrono::seconds(60)));
    return trace;
  }

  tripod::test::VirtualLoop loop;
  MonotonicTime began = loop.now();
  std::string trace;
};

TEST_F(HappyEyeballs, dead_ipv6_addresses_delay_ipv4_by_one_step) {
  EXPECT_EQ(run({"fd00::1", "fd00::2", "fd00::3", "192.0.2.1"}),
            "fd00::1 at 0; 192.0.2.1 at 250; connected, 3 left");
}

TEST_F(HappyEyeballs, a_refusal_starts_the_next_attempt_at_once) {
  EXPECT_EQ(run({"192.0.2.2", "192.0.2.3"}), "192.0.2.2 at 0; 192.0.2.3 at 0; refused, 0 left");
}

}  // namespace
}  // namespace tripod::http
