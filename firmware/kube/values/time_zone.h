#pragma once
// Time zones by their IANA names, with their past and future offsets. They are compiled in
// (time_zone_table.h), so that a board needs no files for them.

#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>

#include "platform/base/time.h"

namespace tripod::kube {

struct ZoneRow;

class TimeZone {
 public:
  /// "Europe/Berlin"; nothing when there is no such zone.
  static std::optional<TimeZone> find(std::string_view name);

  /// How far its clocks are ahead of UTC at that time.
  std::chrono::seconds offset_at(WallTime time) const;

 private:
  /// "M3.5.0/2": the last Sunday of March, at that time of the local clock.
  struct Change {
    unsigned month = 0;
    unsigned week = 0;  // 5 is the last
    unsigned weekday = 0;
    std::chrono::seconds clock{7200};

    std::chrono::sys_seconds in(std::chrono::year year) const;
  };
  friend class ZoneParser;

  const ZoneRow* row_ = nullptr;  // null: UTC
  // The rule that holds from the last transition on:
  std::chrono::seconds standard_{0};
  std::chrono::seconds summer_{0};
  Change begins_;  // of summer time; month 0: there is none
  Change ends_;
};

}  // namespace tripod::kube
