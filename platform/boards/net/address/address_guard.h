#pragma once
// An AddressClaim on a real interface: a packet socket and the loop's timer. Loop thread only.

#include <functional>
#include <memory>

#include "platform/boards/net/address/address_claim.h"
#include "platform/boards/net/packet_socket.h"
#include "platform/boards/net/packet_watch.h"
#include "platform/boards/net/route/route_message.h"
#include "platform/linux/loop.h"

namespace tripod::boards {

/// Lets through what names the address as the sender's or the target's: a board must not wake at
/// each question on a busy segment.
Result<PacketSocket> open_arp_socket(int link, const Ip& address);

class AddressGuard {
 public:
  struct Options {
    Link link;
    IpPrefix address;               // of IPv4
    std::function<void()> changed;  // claim() says something else
  };

  static Result<std::unique_ptr<AddressGuard>> open(Options options, linux_os::Loop& loop);

  void cable_in();
  const AddressClaim& claim() const { return claim_; }
  const IpPrefix& address() const { return options_.address; }

 private:
  AddressGuard(Options options, linux_os::Loop& loop, PacketSocket socket);
  bool receive();
  void act(const AddressClaim::Actions& actions);

  Options options_;
  linux_os::Loop& loop_;
  PacketSocket socket_;
  AddressClaim claim_;
  PacketWatch watch_;
  std::unique_ptr<os::Operation> timer_;
};

}  // namespace tripod::boards
