#pragma once
// The table of health checks. `tripod status`, the dashboard and the webhook judge a board by
// check_board(). A test holds Prometheus' rules in config/monitoring to the same table. Pure.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "platform/base/time.h"

namespace tripod::alerts {

enum class Kind : std::uint8_t {
  board_gone,
  no_quorum,  // of no board in particular
  data_damaged,
  disk_nearly_full,
  certificate_ends,
  hardware_problem,
  volume_degraded,
  volume_unavailable,
  volume_lost,
  volume_damaged,
  volume_warning,
  clock_off,
  backup_failed,
  update_undone,
  backup_old,
  transmitter_stalled,
};

inline constexpr std::uint64_t disk_free_bytes_min = 256 << 20;
/// Renewals begin long before.
inline constexpr std::chrono::days certificate_left_min{30};
inline constexpr std::chrono::seconds clock_offset_max{5};

/// One scheduled backup may fail, and the next may take an hour.
inline std::chrono::seconds backup_age_max(std::chrono::seconds interval) {
  return 2 * interval + std::chrono::hours(1);
}

struct Certificate {
  std::string use;
  WallTime not_before;  // the epoch if it is not known
  WallTime not_after;
};

/// A fact that the observer does not know stays empty.
struct BoardFacts {
  std::optional<std::uint64_t> disk_free_bytes = {};
  std::optional<Certificate> certificate = {};  // the one that ends first
  std::chrono::seconds clock_offset = {};       // from the observer's clock
  std::string hardware_problem = {};            // heat or power
  std::string backup_failure = {};              // of its last scheduled backup
  std::string update_rollback = {};             // why it went back from its last update
  std::optional<WallTime> last_backup = {};     // that it knows of, by any board
  std::chrono::seconds backup_interval = {};
  std::optional<WallTime> last_stall = {};  // of its Ethernet transmitter
};

struct Check {
  Kind kind;
  std::string_view name;      // of the alert
  std::string_view severity;  // "warning" or "critical"
  std::string_view summary;   // behind the name of the board or claim
  std::string_view advice;
  /// What is wrong, or nothing. Null where the check is not about one board's own facts.
  std::string (*diagnose)(const BoardFacts& facts, WallTime now) = nullptr;
  /// What `tripod status` advises. BOARD stands for the board's name.
  std::string_view fix = {};
  /// The expression of Prometheus' rule of that name. Null if there is no such rule.
  std::string (*expression)() = nullptr;
};

std::span<const Check> checks();
const Check& check_of(Kind kind);

struct Failure {
  Kind kind;
  std::string detail;  // without a capital letter and a full stop
};
std::vector<Failure> check_board(const BoardFacts& facts, WallTime now);

}  // namespace tripod::alerts
