#pragma once
// Asks the devices of the LAN for the address of a name in .local, by a one-shot query of multicast
// DNS (RFC 6762, section 5.1). Loop thread only.

#include "platform/async/sync.h"
#include "platform/dns/message.h"
#include "platform/os/datagrams.h"

namespace tripod::network {

class MulticastQuery {
 public:
  /// Whether it asks for an address of NAME.local.
  static bool applies_to(const dns::Question& question);

  /// Sends the query from that IPv4 address, which also chooses the interface.
  MulticastQuery(os::Datagrams& datagrams, const std::string& own_ip, dns::Question question,
                 std::uint16_t id);
  MulticastQuery(const MulticastQuery&) = delete;
  MulticastQuery& operator=(const MulticastQuery&) = delete;

  /// Waits until `deadline`, and repeats the query once. Nothing if no device has answered.
  Task<std::optional<dns::Message>> answer(os::Clock* clock, MonotonicTime deadline);

 private:
  void send();
  void on_datagram(const os::Address& from, BytesView bytes);

  dns::Question question_;
  std::uint16_t id_;
  std::optional<dns::Message> answer_;
  async::Signal answered_;
  std::unique_ptr<os::DatagramSocket> socket_;
};

}  // namespace tripod::network
