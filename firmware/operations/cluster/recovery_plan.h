#pragma once
// Which board a lost majority is rebuilt from, and what that gives up. Pure.

#include "firmware/admin/boards/inventory.h"
#include "firmware/protocol/data_position.h"

namespace tripod::operations {

/// By Board::host: a replaced board may have come back under its name.
/// One that could not tell has no entry.
using DataPositions = std::map<std::string, protocol::DataPosition>;

struct RecoveryPlan {
  Board survivor;
  std::vector<Member> members;  // that the cluster is to have again
  Plan plan;
};

/// For a cluster without a quorum. Without `named`, the survivor is the board with the newest data.
/// It refuses if that board cannot start, or if a board that answers may have newer ones.
Result<RecoveryPlan> plan_recovery(const Cluster& cluster, const DataPositions& positions,
                                   const std::optional<std::string>& named);

}  // namespace tripod::operations
