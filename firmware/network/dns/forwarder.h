#pragma once
// Asks the board's name servers (/etc/resolv.conf), or those of a forwarded zone, and caches what
// they say. A name in such a zone is never sent to other servers.
//
// Against forged answers (RFC 5452): each attempt has a socket with a random port and a random id,
// the answer must repeat the question, and equal questions share one exchange. The sharing also
// ends a loop of servers that forward to each other. A truncated answer is asked for again by TCP.
//
// Some routers drop or refuse EDNS. So a query has it only if the client's has it or the answer
// needs the room, and is repeated without it after silence, FORMERR or NOTIMP.
//
// A name in .local that no server knows may be a device's, and is asked for by multicast.
//
// Loop thread only; outlives its calls, which must all be in one scope.

#include <map>
#include <memory>

#include "firmware/kube/dns/settings.h"
#include "firmware/network/dns/cache.h"
#include "platform/async/sync.h"
#include "platform/base/metrics.h"
#include "platform/os/board.h"
#include "platform/os/datagrams.h"

namespace tripod::network {

class Forwarder {
 public:
  static constexpr std::size_t exchanges_max = 128;  // each holds a descriptor per attempt
  /// After this time the next attempt starts, and the earlier ones go on waiting.
  static constexpr Duration attempt_timeout = Milliseconds(1500);
  static constexpr std::size_t attempts_max = 3;
  /// All attempts end before a client's resolver gives up, which is after 5 s.
  static constexpr Duration exchange_timeout = Milliseconds(4500);

  Forwarder(std::string resolv_conf, kube::ForwardZones zones, os::World world,
            os::Datagrams& datagrams, metrics::Registry& metrics);

  /// Name servers at these addresses are this server itself, and are never asked.
  void set_own_addresses(std::vector<std::string> ips);

  /// The node's IPv4 address in the LAN. Without one, no device is asked.
  void set_lan_address(std::string ip) { lan_address_ = std::move(ip); }

  /// Of `query` its one question counts, and its bits for DNSSEC.
  std::optional<dns::Message> cached(const dns::Message& query);
  /// Fails when no server answers, and with `exhausted` when too many exchanges are under way.
  Task<Result<dns::Message>> ask(dns::Message query);

 private:
  struct Outcome {
    os::Address server;
    Result<dns::Message> answer;
  };

  void refresh_servers();
  bool is_own(const os::Address& server) const;
  /// The one that answered last comes first.
  std::vector<os::Address>& servers_for(std::string_view name);
  Task<Result<dns::Message>> ask_servers_and_devices(dns::Message query);
  Task<Result<dns::Message>> ask_in_turn(dns::Message query);
  Task<void> attempt(os::Address server, dns::Message query, async::Channel<Outcome>* outcomes);
  Task<Result<dns::Message>> ask_server(os::Address server, dns::Message query);
  Task<Result<dns::Message>> ask_by_udp(os::Address server, dns::Message query);
  Task<Result<dns::Message>> ask_by_tcp(os::Address server, dns::Message query);

  std::string resolv_conf_;  // the path
  kube::ForwardZones zones_;
  os::World world_;
  os::Datagrams& datagrams_;
  Logger logger_;
  std::vector<std::string> own_addresses_;
  std::string lan_address_;
  std::optional<std::vector<std::string>> listed_servers_;  // in the order of the file
  std::vector<os::Address> default_servers_;
  MonotonicTime refresh_at_;
  AnswerCache cache_;
  std::map<std::string, std::vector<async::Oneshot<dns::Message>>> exchanges_;  // who else waits
  metrics::Gauge& cache_bytes_;
  metrics::Histogram& seconds_;
};

}  // namespace tripod::network
