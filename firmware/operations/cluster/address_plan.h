#pragma once
// The plans of `move`, `address set` and `address remove`. Pure.

#include "firmware/admin/boards/inventory.h"

namespace tripod::operations {

/// `moved` has each of `boards` with its new address, in the same order.
Plan plan_move(const std::vector<Board>& boards, const std::vector<protocol::BoardRecord>& moved,
               const std::string& server);

/// Refuses what the API servers would refuse. Only the syntax counts if no board answers.
Result<> check_new_virtual_ip(const Cluster& cluster, const std::string& host);
/// The virtual IPs have no prefix. `wanted` is empty if they are removed.
Plan plan_virtual_ip_change(const Cluster& cluster, const std::vector<std::string>& current,
                            const std::vector<std::string>& wanted);

}  // namespace tripod::operations
