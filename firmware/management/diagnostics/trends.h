#pragma once
// A board's load during the last day, in a few kB of memory. Samples come often at first. Whenever
// the history is full, neighbours are merged and the interval doubles, until it spans a day. Pure.

#include "firmware/protocol/status_report.h"
#include "firmware/protocol/trends_report.h"

namespace tripod::management {

class Trends {
 public:
  static constexpr std::size_t samples_max = 180;
  static constexpr std::chrono::seconds interval_min{30};
  static constexpr std::chrono::seconds interval_max = 16 * interval_min;
  static_assert(interval_max * samples_max == std::chrono::days(1));

  explicit Trends(MonotonicTime first_due) : last_(first_due - interval_min) {}

  MonotonicTime next_due() const { return last_ + interval_; }
  /// Takes the sample that is due, if one is. Those that were missed become gaps.
  void add(const protocol::Status& status, MonotonicTime now);
  protocol::TrendsReport report(MonotonicTime now) const;

 private:
  using Sample = std::array<std::optional<float>, 5>;  // in the order of the report's series
  struct Counters {
    protocol::CpuStatus cpu = {};
    std::uint64_t syncs = 0;
    double sync_s = 0;
  };

  Sample measure(const protocol::Status& status);
  void append(const Sample& sample);

  std::vector<Sample> samples_;
  std::chrono::seconds interval_ = interval_min;
  MonotonicTime last_;  // when the last sample was due
  Counters counters_;   // at that sample
};

}  // namespace tripod::management
