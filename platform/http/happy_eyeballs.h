#pragma once
// Connects to one of a host's addresses without waiting for those that do not answer (RFC 8305,
// sections 4 and 5). Loop thread only.

#include "platform/async/sync.h"

namespace tripod::http {

/// Starts an attempt every 250 ms, or at once when one has failed, in alternating families. Removes
/// the winner from `ips`, which must not be empty; if all fail, removes all.
Task<Result<std::unique_ptr<os::Stream>>> connect_to_any(os::Clock* clock, os::Network* network,
                                                         std::vector<std::string>* ips,
                                                         std::uint16_t port);

}  // namespace tripod::http
