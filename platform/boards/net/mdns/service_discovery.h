#pragma once
// Finds the hosts of one service on the local links: DNS-SD (RFC 6763) by one-shot multicast DNS
// queries (RFC 6762, section 5.1). Over IPv6 it uses link-local addresses, and so finds hosts whose
// IPv4 address belongs to another network. Loop thread only.

#include <functional>
#include <list>

#include "platform/async/task.h"
#include "platform/boards/net/packet_watch.h"
#include "platform/boards/system/files.h"

namespace tripod::boards {

struct DnsService {
  std::string type;  // "_tripod._tcp.local"
  std::string host;  // without ".local"
  std::uint16_t port = 0;
};

/// Nothing if `query` does not ask for the service. Pure.
std::optional<Bytes> answer_service_query(BytesView query, const DnsService& service);

class ServiceResponder {
 public:
  ServiceResponder(linux_os::Loop& loop, DnsService service);
  /// Listens on the interfaces that have an address now, too.
  void join_links();

 private:
  bool receive(int socket);

  DnsService service_;
  Descriptor ipv4_;
  Descriptor ipv6_;
  std::list<PacketWatch> watches_;
};

/// The addresses that answer within a second and a half: "192.168.1.11", "fe80::1%eth0".
Task<std::vector<std::string>> browse_service(linux_os::Loop* loop, std::string type);

}  // namespace tripod::boards
