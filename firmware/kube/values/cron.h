#pragma once
// Schedules of CronJobs: "30 4 * * 1-5", "@daily", "@every 1h", as robfig/cron reads them.

#include <cstdint>
#include <optional>
#include <string_view>

#include "firmware/kube/values/time_zone.h"
#include "platform/base/result.h"

namespace tripod::kube {

/// Bit N of a field: it fires at N.
struct CronSchedule {
  /// In `days` and `weekdays`: the field is "*". With both given, either of them is enough.
  static constexpr std::uint64_t any = std::uint64_t{1} << 63;

  std::uint64_t minutes = 0;
  std::uint64_t hours = 0;
  std::uint64_t days = 0;  // of the month
  std::uint64_t months = 0;
  std::uint64_t weekdays = 0;      // 0 is Sunday
  std::int64_t every_seconds = 0;  // instead of the others, if not 0
};

/// Errors: invalid, in that library's words.
Result<CronSchedule> parse_cron(std::string_view text);

/// The first time after `after` at which it fires, by the clocks of `zone` (null: UTC). Nothing if
/// that is more than five years away, as on the 31st of February.
std::optional<WallTime> next_time(const CronSchedule& schedule, WallTime after,
                                  const TimeZone* zone);

/// The last time in (after, until] at which it fires. The cost is logarithmic in that span.
std::optional<WallTime> last_time(const CronSchedule& schedule, WallTime after, WallTime until,
                                  const TimeZone* zone);

}  // namespace tripod::kube
