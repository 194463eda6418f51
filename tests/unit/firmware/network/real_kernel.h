#pragma once
// The kernel's own packet filter, in a network namespace that this thread has for itself. Packets
// are written into a TUN interface, and all routes lead back out of it.

#include "platform/boards/pod_network/nftables.h"
#include "platform/sim/packet_filter.h"

namespace tripod::test {

class RealKernel {
 public:
  /// Fails where this process may make no namespace, or the kernel has no nftables.
  static Result<std::unique_ptr<RealKernel>> open();
  ~RealKernel();

  /// Forwards a connection's first packet, which has a source port of its own. Says whether it came
  /// out, and for which destination.
  sim::Fate send(const sim::Packet& packet);

  boards::Nftables filter{"test"};

 private:
  RealKernel() = default;

  boards::Descriptor before_;  // the namespace to go back to
  boards::Descriptor tun_;
  std::uint16_t sent_ = 0;
};

}  // namespace tripod::test
