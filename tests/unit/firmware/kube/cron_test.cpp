#include "firmware/kube/values/cron.h"

#include <gtest/gtest.h>

#include "firmware/kube/values/seconds.h"

namespace tripod::kube {
namespace {

std::string next(std::string_view schedule, std::string_view after, std::string_view zone = {}) {
  const auto place = TimeZone::find(zone);
  const auto time =
      next_time(*parse_cron(schedule), *parse_rfc3339(after), place ? &*place : nullptr);
  return time ? to_rfc3339(*time) : "never";
}

TEST(Cron, finds_the_next_time) {
  EXPECT_EQ(next("* * * * *", "2026-03-01T10:00:00Z"), "2026-03-01T10:01:00Z");
  EXPECT_EQ(next("*/15 * * * *", "2026-03-01T10:31:07Z"), "2026-03-01T10:45:00Z");
  EXPECT_EQ(next("30 4 * * 1-5", "2026-03-06T04:30:00Z"), "2026-03-09T04:30:00Z");
  EXPECT_EQ(next("0 0 29 2 *", "2026-03-01T00:00:00Z"), "2028-02-29T00:00:00Z");
  EXPECT_EQ(next("0 0 31 2 *", "2026-03-01T00:00:00Z"), "never");
  EXPECT_EQ(next("@every 1h30m", "2026-03-01T10:00:05Z"), "2026-03-01T11:30:05Z");
}

TEST(Cron, either_day_is_enough_when_both_are_given) {
  EXPECT_EQ(next("0 0 13 * 5", "2026-03-01T00:00:00Z"), "2026-03-06T00:00:00Z");
  EXPECT_EQ(next("0 0 13 * *", "2026-03-01T00:00:00Z"), "2026-03-13T00:00:00Z");
}

TEST(Cron, a_star_with_more_behind_it_is_a_star) {
  EXPECT_EQ(next("0 0 *-7 * 5", "2026-03-01T00:00:00Z"), "2026-03-06T00:00:00Z");
  EXPECT_EQ(next("0 0 */2 * 5", "2026-03-01T00:00:00Z"), "2026-03-03T00:00:00Z");
  EXPECT_EQ(next("0\t0 13, * *", "2026-03-01T00:00:00Z"), "2026-03-13T00:00:00Z");
}

TEST(Cron, reads_durations_as_go_does) {
  const auto seconds = [](std::string_view text) { return parse_cron(text)->every_seconds; };
  EXPECT_EQ(seconds("@every 1.5m"), 90);
  EXPECT_EQ(seconds("@every 500ms"), 1);
  EXPECT_EQ(seconds("@every -5m"), 1);
  const auto error = [](std::string_view text) { return parse_cron(text).error().message; };
  EXPECT_EQ(error("@every 1"),
            "failed to parse duration @every 1: time: missing unit in duration \"1\"");
  EXPECT_EQ(error("@every 1d"),
            "failed to parse duration @every 1d: time: unknown unit \"d\" in duration \"1d\"");
  EXPECT_EQ(error("@every x"), "failed to parse duration @every x: time: invalid duration \"x\"");
}

TEST(Cron, goes_by_the_clocks_of_its_zone) {
  EXPECT_EQ(next("0 8 * * *", "2026-03-28T08:00:00Z", "Europe/Berlin"), "2026-03-29T06:00:00Z");
  EXPECT_EQ(next("0 8 * * *", "2026-10-24T07:00:00Z", "Europe/Berlin"), "2026-10-25T07:00:00Z");
  // Half past two does not happen in that night.
  EXPECT_EQ(next("30 2 * * *", "2026-03-29T00:00:00Z", "Europe/Berlin"), "2026-03-30T00:30:00Z");
  EXPECT_EQ(next("0 0 * * *", "2026-01-01T00:00:00Z", "Asia/Kathmandu"), "2026-01-01T18:15:00Z");
  EXPECT_EQ(next("0 12 * * *", "2026-01-01T00:00:00Z", "Pacific/Auckland"), "2026-01-01T23:00:00Z");
}

// next_time() CHECKs its number of steps.
TEST(Cron, an_empty_field_never_fires) {
  for (const std::string_view schedule : {", * * * *", "* , * * *", "* * , * *", "* * * , *",
                                          "* * * * ,", ", , , , ,", "* * 31 2,4,6 *"})
    EXPECT_EQ(next(schedule, "2026-03-01T00:00:00Z", "Europe/Berlin"), "never") << schedule;
  EXPECT_EQ(next("0 0 , * 5", "2026-03-01T00:00:00Z"), "2026-03-06T00:00:00Z");
}

TEST(Cron, skips_no_time_around_a_change_of_the_clocks) {
  using namespace std::chrono_literals;
  const auto zone = TimeZone::find("Europe/Berlin");
  const auto berlin = [](std::string_view schedule, std::string_view after) {
    return next(schedule, after, "Europe/Berlin");
  };
  EXPECT_EQ(berlin("0 0 30 3 *", "2026-01-01T00:00:00Z"), "2026-03-29T22:00:00Z");
  EXPECT_EQ(berlin("0 0 30 3 *", "2026-03-28T23:00:00Z"), "2026-03-29T22:00:00Z");
  EXPECT_EQ(berlin("0 0 26 10 *", "2026-04-01T00:00:00Z"), "2026-10-25T23:00:00Z");
  EXPECT_EQ(berlin("30 2 25 10 *", "2026-10-25T00:30:00Z"), "2026-10-25T01:30:00Z");
  const WallTime start = *parse_rfc3339("2026-03-28T00:00:00Z");
  for (WallTime at = start; at < start + 48h; at += 7min) {
    EXPECT_EQ(next_time(*parse_cron("10,50 * * * *"), at, &*zone),
              next_time(*parse_cron("10,50 * * * *"), at, nullptr));
  }
}

TEST(Cron, finds_the_last_time_of_a_long_span) {
  const auto last = [](std::string_view schedule, std::string_view after) {
    const auto time = last_time(*parse_cron(schedule), *parse_rfc3339(after),
                                *parse_rfc3339("2026-12-20T10:00:00Z"), nullptr);
    return time ? to_rfc3339(*time) : "none";
  };
  EXPECT_EQ(last("* * * * *", "0001-01-01T00:00:00Z"), "2026-12-20T10:00:00Z");
  EXPECT_EQ(last("* * * 1 *", "0001-01-01T00:00:00Z"), "2026-01-31T23:59:00Z");
  EXPECT_EQ(last("0 0 29 2 *", "0001-01-01T00:00:00Z"), "2024-02-29T00:00:00Z");
  EXPECT_EQ(last("0 0 29 2 *", "2024-02-29T00:00:00Z"), "none");
  EXPECT_EQ(last("* * * * *", "9999-01-01T00:00:00Z"), "none");
  EXPECT_EQ(last("@every 7h", "2026-01-01T00:00:00Z"), "2026-12-20T05:00:00Z");
}

TEST(Seconds, saturate) {
  const WallTime now = *parse_rfc3339("2026-12-20T10:00:00Z");
  EXPECT_EQ(to_rfc3339(add_seconds(now, 61)), "2026-12-20T10:01:01Z");
  EXPECT_EQ(to_rfc3339(add_seconds(now, INT64_MAX)), "9999-12-31T23:59:59Z");
  EXPECT_EQ(to_rfc3339(subtract_seconds(now, INT64_MIN)), "9999-12-31T23:59:59Z");
  EXPECT_EQ(to_rfc3339(subtract_seconds(now, INT64_MAX)), "0000-01-01T00:00:00Z");
  EXPECT_EQ(time_between(now, timestamp_max), duration_max);
  EXPECT_EQ(time_between(WallTime::max(), WallTime::min()), -duration_max);
  EXPECT_EQ(saturating_seconds(10'000'000'000'000), duration_max);
  EXPECT_EQ(saturating_seconds(INT32_MIN).count(), INT32_MIN);
}

TEST(TimeZone, knows_names_and_offsets) {
  EXPECT_FALSE(TimeZone::find("Europe/Atlantis"));
  EXPECT_FALSE(TimeZone::find(""));
  EXPECT_FALSE(TimeZone::find("Europe"));
  const auto offset = [](std::string_view zone, std::string_view time) {
    return TimeZone::find(zone)->offset_at(*parse_rfc3339(time)).count() / 60;
  };
  EXPECT_EQ(offset("America/New_York", "2026-03-08T06:59:00Z"), -300);
  EXPECT_EQ(offset("America/New_York", "2026-03-08T07:00:00Z"), -240);
  EXPECT_EQ(offset("Europe/Dublin", "2026-01-01T00:00:00Z"), 0);
  EXPECT_EQ(offset("Europe/Dublin", "2026-07-01T00:00:00Z"), 60);
  EXPECT_EQ(offset("Australia/Lord_Howe", "2026-01-01T00:00:00Z"), 660);
  EXPECT_EQ(offset("America/Nuuk", "2026-07-01T00:00:00Z"), -60);
  // Earlier rules, and old names.
  EXPECT_EQ(offset("America/New_York", "2005-03-20T12:00:00Z"), -300);
  EXPECT_EQ(offset("Europe/Moscow", "2012-01-01T00:00:00Z"), 240);
  EXPECT_EQ(offset("Africa/Casablanca", "2025-03-15T00:00:00Z"), 0);
  EXPECT_EQ(offset("Asia/Calcutta", "2026-01-01T00:00:00Z"), 330);
  // After the last transition in the table.
  EXPECT_EQ(offset("Europe/Berlin", "2100-01-01T00:00:00Z"), 60);
  EXPECT_EQ(offset("Europe/Berlin", "2100-07-01T00:00:00Z"), 120);
}

}  // namespace
}  // namespace tripod::kube
