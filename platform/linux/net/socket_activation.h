#pragma once
// A socket that one process opens and another one serves, as with inetd.

#include "platform/linux/descriptor.h"
#include "platform/linux/loop.h"
#include "platform/os/network.h"

namespace tripod::linux_os {

/// Connections wait in its backlog, and make it readable.
Result<Descriptor> open_listening_socket(const os::Address& address);
/// The port that the socket is bound to; 0 for a closed one.
std::uint16_t bound_port(const Descriptor& socket);
/// Accepts on standard input until the operation is destroyed. Fails unless that is such a socket.
Result<std::unique_ptr<os::Operation>> accept_from_input(
    Loop& loop, std::function<void(std::unique_ptr<os::Stream>)> accept);

struct SocketPair {
  std::unique_ptr<os::Stream> own;
  Descriptor other;  // for a child's standard input
};
Result<SocketPair> open_socket_pair(Loop& loop);
/// Fails unless standard input is a socket.
Result<std::unique_ptr<os::Stream>> stream_of_input(Loop& loop);

}  // namespace tripod::linux_os
