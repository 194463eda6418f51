#pragma once
// ICMP echo (RFC 792, RFC 4443) without waiting. The other machine's kernel answers, so an answer
// costs its programs nothing and comes while they restart.

#include <array>
#include <vector>

#include "platform/boards/net/ip.h"
#include "platform/boards/system/files.h"

namespace tripod::boards {

class Echo {
 public:
  /// Fails only when this process may not send such packets.
  Result<> ask(const Ip& ip);
  /// Who has answered since the last call.
  std::vector<Ip> answers();

 private:
  std::array<Descriptor, 2> sockets_;  // IPv4, IPv6; opened at first use
};

}  // namespace tripod::boards
