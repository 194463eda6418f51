#pragma once
// The DNS server of a node: UDP and TCP, for this node and its pods. Names of the
// cluster come from the informers' stores, also while the API is away; all others from the settings
// or other name servers. Strangers, and clients over their limit, get no answer at all.
//
// It also has listeners for the LAN, with limits of their own. Those answer everybody, but only for
// home.arpa, and never ask another server.
//
// Loop thread only. Outlives the scope that run() runs in; what it is given outlives it.

#include <functional>
#include <map>
#include <memory>

#include "firmware/kube/values/cidr.h"
#include "firmware/network/dns/forwarder.h"
#include "firmware/network/dns/local_zone.h"
#include "firmware/network/dns/query_limits.h"
#include "firmware/network/dns/zone.h"
#include "platform/os/durable_listeners.h"

namespace tripod::network {

class DnsServer {
 public:
  static constexpr std::size_t query_bytes_max = 1024;

  struct Options {
    std::string cluster_domain = "cluster.local";
    std::string resolv_conf = "/etc/resolv.conf";
    int queries_per_second = 2000;  // of one client
    kube::ForwardZones forward_zones = {};
    kube::FixedHosts hosts = {};
    std::string lan_address = {};  // see Forwarder::set_lan_address()
  };
  /// The stores must be empty: they get indexes.
  struct Cluster {
    kube::Store& services;
    kube::Store& slices;
    kube::Store& namespaces;
    /// Until they are filled, the cluster's names fail rather than being denied.
    std::function<bool()> has_synced;
  };

  DnsServer(const Options& options, Cluster cluster, os::World world, os::Datagrams& datagrams,
            metrics::Registry& metrics);

  /// Listens at these addresses from now on, and at no others. What fails is tried again.
  void listen_at(std::vector<std::string> ips, std::uint16_t port = dns::port);
  /// Only addresses in these ranges are answered. A machine on the LAN can route packets to any
  /// address of the node, and must not find an open resolver there.
  void set_clients(std::vector<kube::Cidr> ranges) { clients_ = std::move(ranges); }
  /// The same as listen_at(), for the listeners of the LAN.
  void listen_for_lan(std::vector<std::string> ips, std::uint16_t port);
  /// `table` may change, and lives as long as run() runs.
  void set_local_hosts(const kube::LocalHostTable& table) { local_hosts_ = &table; }
  /// Before run(). With them, the pods' queries wait while this program restarts. May be null.
  void set_durable_listeners(os::DurableListeners* listeners) { durable_ = listeners; }
  /// Until its scope is cancelled.
  Task<void> run();

 private:
  /// Counts what clients hold for a while.
  class Slots {
   public:
    Slots(int each_max, int all_max) : each_max_(each_max), all_max_(all_max) {}
    bool take(const std::string& client);
    void give_back(const std::string& client);

   private:
    int each_max_;
    int all_max_;
    int all_ = 0;
    std::map<std::string, int> taken_;
  };
  struct Sockets {
    std::shared_ptr<os::DatagramSocket> udp;
    std::unique_ptr<os::Listener> tcp;
    std::string trouble;  // as last logged
  };
  /// The listeners for pods or for the LAN, and the limits of their clients.
  struct Listeners {
    bool is_for_lan = false;
    QueryLimits limits;
    Slots connections;
    std::vector<std::string> wanted = {};
    std::uint16_t port = dns::port;
    std::map<std::string, Sockets> sockets = {};
  };
  enum class Source : std::uint8_t { cluster, cache, forwarded };
  struct Reply;

  void move_listeners(Listeners& listeners, std::vector<std::string> ips, std::uint16_t port);
  bool is_client(const Listeners& listeners, const std::string& ip) const;
  bool open_sockets(Listeners& listeners);
  Result<> open(Listeners& listeners, const std::string& ip, Sockets& sockets);
  void on_datagram(Listeners& listeners, const Sockets& sockets, const os::Address& from,
                   BytesView bytes);
  Task<void> answer_later(std::weak_ptr<os::DatagramSocket> socket, os::Address to, Reply reply);
  Task<void> serve(Listeners* listeners, std::unique_ptr<os::Stream> stream);
  /// All that can be done without waiting. Nullopt: the client gets no answer.
  std::optional<Reply> begin(Listeners& listeners, const std::string& client, BytesView bytes);
  void look_up(const std::string& client, Reply& reply);
  Task<void> forward(std::string client, Reply* reply);
  Bytes finish(const std::string& client, const Reply& reply, std::size_t bytes_max);

  os::World world_;
  os::Datagrams& datagrams_;
  os::DurableListeners* durable_ = nullptr;
  metrics::Registry& metrics_;
  Logger logger_;
  std::function<bool()> has_synced_;
  ClusterZone zone_;
  kube::FixedHosts fixed_hosts_;
  std::vector<kube::Cidr> clients_;
  const kube::LocalHostTable* local_hosts_ = nullptr;
  Listeners pods_;
  Listeners lan_;
  Forwarder forwarder_;
  Slots forwarding_{64, 256};
  async::Signal wanted_changed_;
  Scope* scope_ = nullptr;  // while it runs
  std::map<std::pair<Source, dns::Rcode>, metrics::Counter*> responses_;
  metrics::Counter& dropped_strangers_;
  metrics::Counter& dropped_over_limit_;
};

}  // namespace tripod::network
