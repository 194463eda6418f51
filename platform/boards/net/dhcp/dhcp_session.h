#pragma once
// A DhcpClient on a real interface: a packet socket, which works without an address, and the loop's
// timer. Loop thread only.

#include <functional>
#include <memory>

#include "platform/boards/net/address/address_guard.h"
#include "platform/boards/net/dhcp/dhcp_client.h"
#include "platform/boards/net/packet_socket.h"
#include "platform/boards/net/packet_watch.h"
#include "platform/boards/net/route/route_message.h"
#include "platform/linux/loop.h"

namespace tripod::boards {

class DhcpSession {
 public:
  struct Options {
    Link link;
    std::string hostname;
    std::function<std::uint32_t()> draw;                // a random number
    std::function<void()> changed;                      // lease() is another one
    std::function<void(const AddressClaim&)> declined;  // another host has the offered address
  };

  static Result<std::unique_ptr<DhcpSession>> open(Options options, linux_os::Loop& loop);

  void cable_in();
  void cable_out();
  /// A new address counts once no other host has answered for it (RFC 2131, 4.4.1).
  const std::optional<DhcpLease>& lease() const { return usable_; }

 private:
  DhcpSession(Options options, linux_os::Loop& loop, PacketSocket socket);
  bool receive();
  void act(DhcpActions actions);
  void on_lease();
  void on_probe();
  void publish(std::optional<DhcpLease> lease);
  void send(const DhcpActions::Send& send);

  Options options_;
  linux_os::Loop& loop_;
  PacketSocket socket_;
  DhcpClient client_;
  PacketWatch watch_;
  std::unique_ptr<os::Operation> timer_;
  std::optional<DhcpLease> usable_;
  std::unique_ptr<AddressGuard> probe_;
  std::unique_ptr<os::Operation> probed_;
};

}  // namespace tripod::boards
