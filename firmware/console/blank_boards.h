#pragma once
// What the page shows of blank boards, and the addresses that it proposes for them.

#include "firmware/console/local_board.h"
#include "platform/boards/net/ip.h"

namespace tripod::console {

/// Runs of `count` consecutive addresses in the network of a DHCP lease, the best first: those at
/// the end of the network that is farther from the lease, and so probably from the router's pool.
std::vector<std::vector<std::string>> candidate_addresses(const boards::IpPrefix& lease,
                                                          std::size_t count);

/// {boards, clusters, and on a card: proposal}. Nothing answers at the proposed addresses.
Task<json::Value> describe_blank_boards(Context* context, const LocalBoard* board);

}  // namespace tripod::console
