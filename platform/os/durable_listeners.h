#pragma once
// Listeners that outlast a restart of this program: what arrives meanwhile waits in the kernel, and
// the next process gets it. Loop thread only.

#include "platform/os/datagrams.h"

namespace tripod::os {

class DurableListeners {
 public:
  virtual ~DurableListeners() = default;
  /// As Datagrams::listen() and Network::listen(). The port must not be 0.
  virtual Result<std::unique_ptr<DatagramSocket>> listen_udp(const Address& address,
                                                             Datagrams::Received received) = 0;
  virtual Result<std::unique_ptr<Listener>> listen_tcp(const Address& address,
                                                       Network::Accept accept) = 0;
};

}  // namespace tripod::os
