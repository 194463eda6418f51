#pragma once
// Answers for "<hostname>.local" on one interface, by multicast over IPv4 and IPv6, and tells
// when another board uses the same name. Loop thread only.

#include <functional>
#include <list>
#include <memory>

#include "platform/boards/net/mdns/mdns_answers.h"
#include "platform/boards/net/mdns/mdns_probe.h"
#include "platform/boards/net/packet_watch.h"
#include "platform/boards/system/files.h"
#include "platform/linux/loop.h"

namespace tripod::boards {

class MdnsResponder {
 public:
  struct Options {
    int link = 0;
    std::string interface;
    std::string hostname;
    /// The name is claimed for that address. False: it is this board's, on another interface.
    std::function<bool(const Ip&)> conflict;
    std::function<std::uint32_t()> draw;  // a random number
    /// Only one socket gets those, so a machine that may have another responder leaves them to it.
    bool takes_unicast_queries = true;
  };

  static Result<std::unique_ptr<MdnsResponder>> open(Options options, linux_os::Loop& loop);

  /// What to answer once no other host has the name.
  void announce(std::vector<Ip> addresses, std::optional<MdnsOwner> owner = {});
  /// A cache or gateway may repeat an answer without its owner. With such an address, or with one
  /// that this host or a peer has announced, that is no conflict.
  void add_peer_address(const Ip& address);
  MdnsHolder holder() const { return probe_.holder(); }

 private:
  MdnsResponder(Options options, linux_os::Loop& loop, Descriptor ipv4, Descriptor ipv6);
  bool receive(int socket);
  void schedule();
  void check_claims(const MdnsMessage& message);
  void multicast(BytesView message);

  Options options_;
  linux_os::Loop& loop_;
  Descriptor ipv4_;
  Descriptor ipv6_;  // closed on a link without IPv6
  MdnsAnswers answers_;
  std::list<PacketWatch> watches_;
  std::vector<Ip> peer_addresses_;  // the latest last
  MdnsProbe probe_;
  std::unique_ptr<os::Operation> timer_;
};

}  // namespace tripod::boards
