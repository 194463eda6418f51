#pragma once
// The plans of `board add`, `board replace` and `board remove`. Pure. They lack the boards' claims.

#include "firmware/operations/cluster/membership.h"
#include "firmware/protocol/requests/boards.h"

namespace tripod::operations {

/// Without flags: a worker once three boards vote, at the blank board's address, with the first
/// free name. A worker that an interrupted run has only registered keeps its name.
Result<Member> board_to_add(const Cluster& cluster, const protocol::AddBoard& request);
/// Its name and address. `recorded_address`: what the owner's folder says; it may be empty.
Result<Member> member_to_replace(const Cluster& cluster, const protocol::ReplaceBoard& request,
                                 std::string recorded_address);

struct JoinPlan {
  Board target;  // a blank board, or the one that has the name already
  Plan plan;
};
/// `is_new`: no board has had that name.
Result<JoinPlan> plan_join(const Cluster& cluster, const Member& member, bool is_new,
                           const JoinOptions& options);

/// `cluster` has no boards if they lack the management API.
Result<Plan> plan_removal(const Cluster& cluster, const std::string& name, Overrides overrides);
/// That of a removal after which the other boards would have no quorum.
std::unexpected<Error> removal_without_quorum();

}  // namespace tripod::operations
