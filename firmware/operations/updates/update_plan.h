#pragma once
// What an update stops, and whether the cluster can bear that. Pure.

#include "firmware/admin/boards/inventory.h"

namespace tripod::operations {

/// Each board reboots, also while the boards that are not updated are down.
Result<> check_spare_votes(Overrides overrides, const Cluster& cluster,
                           const std::vector<os::Address>& servers);
/// Without the pauses of applications. `boards` is empty if their names are not known.
Plan plan_update(const Cluster& cluster, const TextList& boards);

}  // namespace tripod::operations
