#pragma once
// Connects to the host of a peer URL. A name is looked up at each call, because its machine may
// start later or get another address. Loop thread only.

#include "platform/async/task.h"
#include "platform/os/network.h"

namespace tripod::etcd::peer {

/// `address.ip` may be a host name; its addresses are tried in turn.
Task<Result<std::unique_ptr<os::Stream>>> connect_to_peer(os::Network* network,
                                                          os::Address address);

}  // namespace tripod::etcd::peer
