#pragma once
// os::Addresses on Linux, over rtnetlink. An address goes onto the interface that has another one
// of its network, with a lifetime, so that the kernel takes it away when nobody prolongs it.
// Neighbours hear of it by a gratuitous ARP request (RFC 5227), or an unsolicited advertisement
// (RFC 4861).
//
// On the loopback interface every address of its network is there already: whoever listens has it.

#include <map>
#include <memory>

#include "platform/boards/net/route/route_socket.h"
#include "platform/os/addresses.h"

namespace tripod::boards {

class HeldAddresses final : public os::Addresses {
 public:
  Result<> hold(const std::string& address, std::chrono::seconds lifetime) override;
  void release(const std::string& address) override;
  void announce(const std::string& address) override;
  Result<std::string> complete(const std::string& address) override;
  Result<std::unique_ptr<os::AddressProbe>> open_probe(const std::string& address) override;

 private:
  struct Held {
    Ip ip;
    Link link;
    /// Alone: its network is on the interface already, by the board's own address.
    IpPrefix alone() const { return {ip, ip.v6 ? 128 : 32}; }
  };

  Result<Held*> find(const std::string& address);

  std::unique_ptr<RouteSocket> kernel_;  // once somebody asked
  std::map<std::string, Held> held_;
};

}  // namespace tripod::boards
