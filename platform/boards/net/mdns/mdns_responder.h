#pragma once
// Answers for "<hostname>.local" on one interface, by multicast over IPv4, and tells when another
// board uses the same name. Loop thread only.

#include <functional>
#include <memory>

#include "platform/boards/net/mdns/mdns_answers.h"
#include "platform/boards/net/mdns/mdns_probe.h"
#include "platform/boards/net/packet_watch.h"
#include "platform/boards/system/files.h"
#include "platform/linux/loop.h"

struct sockaddr_in;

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
  };

  static Result<std::unique_ptr<MdnsResponder>> open(Options options, linux_os::Loop& loop);

  /// What to answer once no other host has the name.
  void announce(std::vector<Ip> addresses);

 private:
  MdnsResponder(Options options, linux_os::Loop& loop, Descriptor socket);
  bool receive();
  void schedule();
  void check_claims(const MdnsMessage& message);
  void send(BytesView message, const sockaddr_in& to);

  Options options_;
  linux_os::Loop& loop_;
  Descriptor socket_;
  MdnsAnswers answers_;
  PacketWatch watch_;
  MdnsProbe probe_;
  std::unique_ptr<os::Operation> timer_;
};

}  // namespace tripod::boards
