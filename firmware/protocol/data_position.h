#pragma once
// The answer to GET /v1/position: how much of the cluster's history a board could go on with. A
// running member gives it under "position" in GET /member. The names on the wire are released.

#include "firmware/protocol/member_report.h"

namespace tripod::protocol {

/// What is known to be wrong with the files of a member that does not run.
enum class DataDamage : std::uint8_t { none, log, state, outvoted_state };
constexpr std::array<std::string_view, 4> names_of(DataDamage) {
  return {"", "log", "state", "outvotedState"};
}

struct DataPosition {
  // The last entry of the log that can be read. The index is 0 on a board without data.
  std::uint64_t term = 0;
  std::uint64_t index = 0;
  std::int64_t revision = 0;  // of the state; the entries that it has not applied yet add to it
  DataDamage damage = {};
  bool is_removed = false;               // so its server starts only with force-new-cluster
  std::vector<PeerReport> members = {};  // as a member that does not run has recorded them

  static void fields(auto& self, auto visit) {
    visit("term", self.term);
    visit("index", self.index);
    visit("revision", self.revision);
    visit("damage", self.damage, json::Empty::omitted);
    visit("removed", self.is_removed, json::Empty::omitted);
    visit("members", self.members);
  }
};

}  // namespace tripod::protocol
