#include <gtest/gtest.h>

#include "platform/boards/net/link/stall_detector.h"
#include "platform/boards/supervise/watchdog.h"
#include "platform/boards/time/sntp.h"
#include "platform/boards/update/update_record.h"

namespace tripod::boards {
namespace {

using namespace std::chrono_literals;

/// A model of bcm2835_wdt below the kernel's watchdog core: how long the board lives once nobody
/// feeds it. The counter has four bits of seconds. For a longer timeout the core pings by itself,
/// at half of the driver's maximum, and last that maximum before the timeout ends.
std::chrono::milliseconds time_until_reset(std::chrono::seconds timeout) {
  constexpr auto heartbeat_max = 15'999ms;
  const std::chrono::milliseconds hardware = timeout % 16;
  if (timeout <= heartbeat_max) return hardware;
  const auto last_ping = timeout - heartbeat_max;
  const auto longest_gap = std::min(heartbeat_max / 2, last_ping);
  return hardware <= longest_gap + 1s ? hardware : last_ping + hardware;  // a ping may be late
}

TEST(PiWatchdog, LeavesTheWantedTimeForEveryTimeout) {
  EXPECT_EQ(time_until_reset(120s), 8s);
  EXPECT_EQ(time_until_reset(20s), 4s);
  for (auto wanted = 1s; wanted <= 600s; ++wanted) {
    const auto life =
        time_until_reset(watchdog_timeout_for("Broadcom BCM2835 Watchdog timer", wanted));
    EXPECT_GE(life, wanted - 1s) << wanted;
    EXPECT_LT(life, wanted + 16s) << wanted;
    EXPECT_EQ(watchdog_timeout_for("i6300ESB timer", wanted), wanted);
  }
}

struct WatchedLink {
  /// The bounces as "b" and a reboot as "r".
  std::string run(Duration time, bool has_carrier, bool sends, bool receives) {
    std::string actions;
    for (const MonotonicTime end = now + time; now < end && !actions.ends_with('r'); now += 3s) {
      const auto action = detector.observe(has_carrier, counts, now);
      if (action == StallDetector::Action::probe && sends) ++counts.sent;
      if (action == StallDetector::Action::bounce) actions += 'b';
      if (action == StallDetector::Action::reboot) actions += 'r';
      counts.received += receives ? 1 : 0;
    }
    return actions;
  }
  StallDetector detector;
  PacketCounts counts{1, 1};
  MonotonicTime now = MonotonicTime() + 1h;
};

TEST(StallDetector, BouncesTwiceAndThenReboots) {
  EXPECT_EQ(WatchedLink().run(1min, true, false, true), "bbr");
}

TEST(StallDetector, ForgetsABounceThatHasHelped) {
  WatchedLink link;
  for (int i = 0; i < 5; ++i) {
    EXPECT_EQ(link.run(21s, true, false, true), "b");
    EXPECT_EQ(link.run(2min, true, true, true), "");
  }
}

TEST(StallDetector, RebootsForNoFaultOfCableOrSwitch) {
  EXPECT_EQ(WatchedLink().run(1h, false, false, false), "");
  EXPECT_EQ(WatchedLink().run(1h, true, true, false), "");
  EXPECT_FALSE(WatchedLink().run(1h, true, false, false).contains('r'));  // pause frames
}

TimeSample answer_of_peer(Duration lead, ClockSource source = ClockSource::none) {
  const WallTime now = parse_rfc3339("2026-11-25T12:00:00.25Z").value();
  const Bytes answer = encode_peer_answer(
      encode_sntp_request(7), now + std::chrono::floor<std::chrono::microseconds>(lead), source);
  return decode_sntp_answer(answer, 7, now, now, WallTime()).value();
}

std::optional<std::int64_t> chosen_lead_s(const std::vector<TimeSample>& samples,
                                          ClockSource own = ClockSource::none) {
  return choose_peer_time(samples, own).transform([](const TimeSample& each) {
    return std::chrono::round<std::chrono::seconds>(each.offset).count();
  });
}

TEST(PeerTime, ABoardWithAServerWinsAndOtherwiseTheLatestClock) {
  EXPECT_EQ(chosen_lead_s({answer_of_peer(1h), answer_of_peer(-1min, ClockSource::server)}), -60);
  EXPECT_EQ(chosen_lead_s({answer_of_peer(1h), answer_of_peer(2h)}), 7200);
  EXPECT_EQ(chosen_lead_s({answer_of_peer(-1h), answer_of_peer(10ms)}), std::nullopt);
}

TEST(PeerTime, AClockThatAServerHasSetFollowsNoWorseOne) {
  EXPECT_EQ(chosen_lead_s({answer_of_peer(2h)}, ClockSource::earlier_server), std::nullopt);
  EXPECT_EQ(chosen_lead_s({answer_of_peer(-2h, ClockSource::earlier_server)}), -7200);
}

TEST(PeerTime, AGreatLeadNeedsTwoBoards) {
  EXPECT_EQ(chosen_lead_s({answer_of_peer(1000h), answer_of_peer(0s)}), std::nullopt);
  EXPECT_EQ(chosen_lead_s({answer_of_peer(1000h), answer_of_peer(1000h)}), 3'600'000);
}

TEST(PeerTime, AnAnswerIsNotAnswered) {
  EXPECT_EQ(
      encode_peer_answer(encode_peer_answer(encode_sntp_request(7), WallTime(), ClockSource::none),
                         WallTime(), ClockSource::none),
      "");
}

TEST(UnknownSlot, NamesTheDateOfTheEeprom) {
  EXPECT_TRUE(explain_unknown_slot({.eeprom_date = "2023-10-30"}).contains("of 2023-10-30"));
}

}  // namespace
}  // namespace tripod::boards
