#pragma once
// Saturating arithmetic for the seconds and timestamps that objects carry. A field may hold any
// int64 and any year from 0 to 9999, but a Duration holds only 292 years. Convert through these
// functions, never with std::chrono::seconds(value) or by subtracting two times.

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "platform/base/time.h"

namespace tripod::kube {

/// About 100 years. Two such durations and the monotonic time can be added without overflow.
inline constexpr std::chrono::seconds duration_max{3'155'760'000};
/// The range of RFC 3339: 0000-01-01T00:00:00Z to 9999-12-31T23:59:59Z.
inline constexpr WallTime timestamp_min{std::chrono::seconds(-62'167'219'200)};
inline constexpr WallTime timestamp_max{std::chrono::seconds(253'402'300'799)};

/// `seconds` as a duration, limited to [-duration_max, duration_max].
constexpr std::chrono::seconds saturating_seconds(std::int64_t seconds) {
  return std::clamp(std::chrono::seconds(seconds), -duration_max, duration_max);
}

/// `time` plus `seconds`, limited to [timestamp_min, timestamp_max].
constexpr WallTime add_seconds(WallTime time, std::int64_t seconds) {
  constexpr auto span = std::chrono::floor<std::chrono::seconds>(timestamp_max - timestamp_min);
  const WallTime sum = std::clamp(time, timestamp_min, timestamp_max) +
                       std::clamp(std::chrono::seconds(seconds), -span, span);
  return std::clamp(sum, timestamp_min, timestamp_max);
}

/// `time` minus `seconds`, limited to [timestamp_min, timestamp_max].
constexpr WallTime subtract_seconds(WallTime time, std::int64_t seconds) {
  return add_seconds(time, -std::max(seconds, -INT64_MAX));
}

/// `to` minus `from`, limited to [-duration_max, duration_max].
constexpr Duration time_between(WallTime from, WallTime to) {
  const WallTime::duration difference =
      std::clamp(to, timestamp_min, timestamp_max) - std::clamp(from, timestamp_min, timestamp_max);
  return std::clamp<WallTime::duration>(difference, -duration_max, duration_max);
}

}  // namespace tripod::kube
