#include <gtest/gtest.h>

#include "firmware/console/access/login_throttle.h"
#include "firmware/console/access/request_origin.h"
#include "firmware/console/access/session_token.h"

namespace tripod::console {
namespace {

using namespace std::chrono_literals;

bool is_let_in(const std::string& authority, const std::string& origin) {
  const std::string hosts[] = {"192.168.1.10", "fd00::a", "tripod.local"};
  return check_origin({.method = "POST", .authority = authority, .headers = {{"origin", origin}}},
                      "https", hosts)
      .has_value();
}

TEST(RequestOrigin, only_names_of_the_board_count) {
  for (const std::string own :
       {"192.168.1.10:6446", "[fd00:0::A]:6446", "Tripod.local.", "tripod.local:1"})
    EXPECT_TRUE(is_let_in(own, "https://" + own)) << own;
  for (const std::string other :
       {"", "192.168.1.100", "tripod.local.evil.test", "tripod.local:1@evil.test", "[fd00::a",
        "[fd00::a]x", "[tripod.local]", "tripod.local:"})
    EXPECT_FALSE(is_let_in(other, "https://" + other)) << other;
}

TEST(RequestOrigin, another_port_of_the_same_address_is_foreign) {
  for (const char* origin : {"", "null", "https://192.168.1.10", "https://192.168.1.10:64460",
                             "http://192.168.1.10:6446"})
    EXPECT_FALSE(is_let_in("192.168.1.10:6446", origin)) << origin;
}

TEST(SessionToken, counts_for_twelve_hours_with_its_key) {
  const WallTime now(500'000h);
  const std::string token = issue_token("key", now, 7);
  EXPECT_TRUE(verify_token("key", token, now + 12h - 1s));
  EXPECT_FALSE(verify_token("key", token, now + 12h));
  EXPECT_FALSE(verify_token("key", token, now - 2h));
  EXPECT_FALSE(verify_token("other", token, now));
  EXPECT_FALSE(verify_token("", issue_token("", now, 7), now));
  for (std::size_t i = 0; i < token.size(); ++i) {
    std::string changed = token;
    changed[i] ^= 1;
    EXPECT_FALSE(verify_token("key", changed, now)) << changed;
    EXPECT_FALSE(verify_token("key", token.substr(0, i), now)) << i;
  }
}

TEST(LoginThrottle, doubles_the_wait_of_one_address) {
  LoginThrottle throttle;
  MonotonicTime now(1h);
  for (int i = 0; i < 2; ++i) EXPECT_EQ(throttle.admit("a", now), 0s);
  for (const auto wait : {2s, 4s, 8s, 16s, 32s, 60s, 60s}) {
    EXPECT_EQ(throttle.admit("a", now), 0s);
    EXPECT_EQ(throttle.admit("a", now), wait);
    EXPECT_EQ(throttle.admit("owner", now), 0s);
    throttle.on_success("owner");
    now += wait;
  }
  EXPECT_FALSE(throttle.is_idle(now + 9min));
  EXPECT_TRUE(throttle.is_idle(now + 11min));
}

TEST(LoginThrottle, many_addresses_gain_little) {
  LoginThrottle throttle;
  int admitted = 0;
  for (int second = 0; second < 3600; ++second) {
    admitted +=
        throttle.admit(std::to_string(second), MonotonicTime(std::chrono::seconds(second))) == 0s
            ? 1
            : 0;
  }
  EXPECT_LT(admitted, 200);
}

}  // namespace
}  // namespace tripod::console
