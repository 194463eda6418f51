#pragma once
// os::Datagrams on Linux. A socket hands on at most 64 datagrams in one turn of the loop, so that a
// flood does not hold up other work; the kernel drops what its buffer has no room for.

#include "platform/linux/descriptor.h"
#include "platform/linux/loop.h"
#include "platform/os/datagrams.h"

namespace tripod::linux_os {

class Udp final : public os::Datagrams {
 public:
  explicit Udp(Loop& loop) : loop_(loop) {}

  Result<std::unique_ptr<os::DatagramSocket>> listen(const os::Address& address,
                                                     Received received) override;
  Result<std::unique_ptr<os::DatagramSocket>> connect(const os::Address& peer,
                                                      Answered answered) override;
  /// As listen(), with a socket that is bound and does not block.
  std::unique_ptr<os::DatagramSocket> adopt(Descriptor socket, Received received);

 private:
  Loop& loop_;
};

}  // namespace tripod::linux_os
