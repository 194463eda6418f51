#pragma once
// The answer to GET /v1/trends: a board's load during the last day.

#include "platform/json/fields.h"

namespace tripod::protocol {

struct TrendsReport {
  /// The oldest value comes first, and a gap has none. All series have the same length.
  using Series = std::vector<std::optional<double>>;

  std::int64_t interval_s = 0;
  std::int64_t age_s = 0;  // of the last sample
  Series cpu_percent = {};
  Series memory_percent = {};
  Series disk_percent = {};
  Series celsius = {};
  Series sync_ms = {};  // the mean time of a synced write to etcd's log

  static void fields(auto& self, auto visit) {
    visit("intervalSeconds", self.interval_s);
    visit("ageSeconds", self.age_s);
    visit("cpuPercent", self.cpu_percent);
    visit("memoryPercent", self.memory_percent);
    visit("diskPercent", self.disk_percent);
    visit("celsius", self.celsius);
    visit("syncMilliseconds", self.sync_ms);
  }
};

}  // namespace tripod::protocol
