#pragma once
// Answers for names in .local on one interface, by multicast over IPv4 and IPv6, and tells
// when another host uses one of them. Loop thread only.

#include <functional>
#include <list>
#include <map>
#include <memory>

#include "platform/boards/net/mdns/mdns_answers.h"
#include "platform/boards/net/mdns/mdns_probe.h"
#include "platform/boards/net/packet_watch.h"
#include "platform/boards/system/files.h"
#include "platform/linux/loop.h"

namespace tripod::boards {

/// The addresses that were added last, up to a fixed number.
class RecentAddresses {
 public:
  void add(const Ip& address);
  bool contains(const Ip& address) const;

 private:
  std::vector<Ip> addresses_;  // the latest last
};

class MdnsResponder {
 public:
  struct Options {
    int link = 0;
    std::string interface;
    std::string hostname = {};  // without ".local"; for announce() and holder()
    /// The name is claimed for that address. False: it is this board's, on another interface.
    std::function<bool(const Ip&)> conflict;
    std::function<std::uint32_t()> draw;  // a random number
    /// Only one socket gets those, so a machine that may have another responder leaves them to it.
    bool takes_unicast_queries = true;
    bool denies_other_types = false;  // see MdnsAnswer
  };

  static Result<std::unique_ptr<MdnsResponder>> open(Options options, linux_os::Loop& loop);

  /// What to answer once no other host has the name.
  void announce(std::vector<Ip> addresses, std::optional<MdnsOwner> owner = {});
  /// The same for any name: "notes.local", in lower case. Each is probed for on its own.
  void announce_name(const std::string& name, std::vector<Ip> addresses,
                     std::optional<MdnsOwner> owner = {});
  /// Tells caches to drop the name's addresses, if this host has announced them.
  void send_goodbye(const std::string& name);
  /// Stops answering, and sends nothing.
  void remove_name(const std::string& name) { names_.erase(name); }
  /// A cache or gateway may repeat an answer without its owner. With such an address, or with one
  /// that this host or a peer has announced, that is no conflict.
  void add_peer_address(const Ip& address) { peer_addresses_.add(address); }
  MdnsHolder holder() const;
  MdnsHolder holder_of(const std::string& name) const;

 private:
  struct Name {
    MdnsAnswers answers;
    MdnsProbe probe = {};
    std::unique_ptr<os::Operation> timer = {};
  };

  MdnsResponder(Options options, linux_os::Loop& loop, Descriptor ipv4, Descriptor ipv6);
  bool receive(int socket);
  void schedule(Name& name);
  void check_claims(const MdnsMessage& message);
  void check_claims(Name& name, const MdnsMessage& message);
  void multicast(BytesView message);

  Options options_;
  linux_os::Loop& loop_;
  Descriptor ipv4_;
  Descriptor ipv6_;  // closed on a link without IPv6
  std::map<std::string, Name> names_;
  std::list<PacketWatch> watches_;
  RecentAddresses peer_addresses_;
};

}  // namespace tripod::boards
