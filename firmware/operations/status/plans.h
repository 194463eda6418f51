#pragma once
// The plans of `tripod disk remove`, `tripod support` and `tripod selftest`. Pure.

#include "firmware/admin/boards/inventory.h"
#include "firmware/protocol/requests/troubleshooting.h"

namespace tripod::operations {

/// `claims`: what losses_below() has found. Refuses a path that no board removes.
Result<Plan> plan_disk_removal(const Board& board, const std::string& path, const Plan& claims);
/// For a file of the user that exists.
Plan plan_overwrite(const std::string& file);
/// For the tests of watchdog and fallback. A refusal says why they are not tried.
Result<Plan> plan_resets(const Cluster& cluster, const Board& board,
                         const protocol::RunSelftest& request);

}  // namespace tripod::operations
