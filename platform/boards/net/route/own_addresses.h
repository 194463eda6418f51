#pragma once
// The addresses and interfaces that this machine has now, in the calling thread's network
// namespace.

#include "platform/base/result.h"
#include "platform/boards/net/route/route_message.h"

namespace tripod::boards {

struct OwnAddress {
  IpPrefix address;
  Link link;  // its index, name, hardware address, and whether it is the loopback
};

Result<std::vector<OwnAddress>> own_addresses();
Result<int> link_index(const std::string& name);

}  // namespace tripod::boards
