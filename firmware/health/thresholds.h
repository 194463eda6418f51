#pragma once
// The thresholds of checks that commands, metrics or Prometheus' rules also use.

#include <chrono>
#include <cstdint>

namespace tripod::health {

/// A backup that is dated further ahead was made by a wrong clock.
inline constexpr std::chrono::minutes backup_lead_max{10};

inline constexpr std::uint64_t disk_free_bytes_min = 256 << 20;
/// Renewals begin long before.
inline constexpr std::chrono::days certificate_left_min{30};
inline constexpr std::chrono::seconds clock_offset_max{5};
inline constexpr std::chrono::seconds stall_shown_for = std::chrono::days(1);
inline constexpr std::chrono::seconds healed_damage_shown_for = std::chrono::days(3);
inline constexpr std::chrono::days damage_window{90};
inline constexpr std::int64_t repeated_occasions_min = 3;

inline constexpr std::chrono::days manual_backup_age_max{30};
/// One scheduled backup may fail, and the next may take an hour.
constexpr std::chrono::seconds backup_age_max(std::chrono::seconds interval) {
  return 2 * interval + std::chrono::hours(1);
}

}  // namespace tripod::health
