#pragma once
// What the consoles of a cluster learn from each other's status, so that a new board, or one that
// was off, catches up without a quorum. The order of merges does not matter. Pure.

#include "firmware/protocol/status_report.h"

namespace tripod::management {

inline constexpr int local_name_number_max = 9;
/// A status has only the latest sessions. The boards that a logout has reached keep all.
inline constexpr std::size_t shared_sessions_max = 64;

/// "tripod" for 1, then "tripod-2" and so on.
std::string local_hostname(int number);
/// All names in .local that a cluster may come to hold.
std::vector<std::string> local_names();

struct SharedFacts {
  int name_number = 1;
  std::string saved_kit_id = {};
  std::vector<std::string> ended_sessions = {};  // sorted, which puts the oldest first

  /// `kit_id`: of the kit that this board would hand out now.
  void merge(const protocol::ConsoleStatus& other, const std::string& kit_id);

  friend bool operator==(const SharedFacts&, const SharedFacts&) = default;
  static void fields(auto& self, auto visit) {
    visit("nameNumber", self.name_number);
    visit("savedKitID", self.saved_kit_id);
    visit("endedSessions", self.ended_sessions);
  }
};

}  // namespace tripod::management
