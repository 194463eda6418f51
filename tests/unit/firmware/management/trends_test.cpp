#include "firmware/management/diagnostics/trends.h"

#include <gtest/gtest.h>

namespace tripod::management {
namespace {

using Series = protocol::TrendsReport::Series;

constexpr MonotonicTime trends_start{std::chrono::hours(1)};

TEST(Trends, has_rates_of_counters_and_gaps_for_what_is_not_known) {
  Trends trends(trends_start);
  protocol::Status status{.cpu = {900, 1000}, .memory = {400, 100}, .disk = {1000, 900}};
  status.etcd = {.syncs = 100, .sync_s = 1};
  trends.add(status, trends_start);
  status.cpu = {925, 1100};
  status.etcd = {.syncs = 200, .sync_s = 1.5};
  trends.add(status, trends.next_due());
  // The board has hung for a while, and its server has restarted.
  status.cpu = {1025, 1200};
  status.etcd = {.syncs = 3, .sync_s = 0.1};
  trends.add(status, trends_start + std::chrono::seconds(95));
  const protocol::TrendsReport report = trends.report(trends_start + std::chrono::seconds(100));
  EXPECT_EQ(report.age_s, 10);
  EXPECT_EQ(report.cpu_percent, (Series{{}, 25, {}, 100}));
  EXPECT_EQ(report.memory_percent, (Series{75, 75, {}, 75}));
  EXPECT_EQ(report.disk_percent, (Series{10, 10, {}, 10}));
  EXPECT_EQ(report.celsius, Series(4));
  EXPECT_EQ(report.sync_ms, (Series{10, 5, {}, {}}));
}

TEST(Trends, keeps_each_value_at_its_time_and_forgets_it_after_a_day) {
  using Minutes = std::chrono::duration<double, std::ratio<60>>;
  Trends trends(trends_start);
  protocol::TrendsReport report;
  while (trends.next_due() < trends_start + std::chrono::days(3)) {
    const MonotonicTime now = trends.next_due();
    const double minute = Minutes(now - trends_start).count();
    trends.add({.celsius = minute}, now);
    report = trends.report(now);
    const double step = static_cast<double>(report.interval_s) / 60;
    const Series& values = report.celsius;
    ASSERT_LE(values.size(), Trends::samples_max);
    for (std::size_t age = 0; age < values.size(); ++age)
      ASSERT_NEAR(values[values.size() - 1 - age].value_or(-99),
                  minute - step * static_cast<double>(age), step / 2);
  }
  EXPECT_EQ(report.interval_s * std::ssize(report.celsius), 86400);
}

}  // namespace
}  // namespace tripod::management
