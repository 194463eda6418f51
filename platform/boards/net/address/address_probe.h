#pragma once
// os::AddressProbe on Linux: an ARP probe (RFC 5227), or a neighbour solicitation (RFC 4861).

#include "platform/boards/net/route/route_message.h"
#include "platform/os/addresses.h"

namespace tripod::boards {

Result<std::unique_ptr<os::AddressProbe>> open_address_probe(const Ip& ip, const Link& link);

}  // namespace tripod::boards
