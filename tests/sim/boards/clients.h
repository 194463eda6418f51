#pragma once
// An administrator's machine beside the boards. No fault affects it, and it reaches every board
// that has power.

#include <list>

#include "firmware/kube/client/client.h"
#include "platform/http/network_transport.h"
#include "platform/tls/stream.h"
#include "tests/sim/boards/cluster.h"
#include "tests/sim/boards/virtual_ip_network.h"

namespace tripod::node::sim {

/// Never destroyed, like the cluster.
class Clients {
 public:
  explicit Clients(Cluster& cluster);
  ~Clients() = delete;

  /// Keeps writing through the virtual IP, one request at a time. While etcd is full, a read
  /// stands in for each write.
  void start_writes(Duration pause);
  /// Keeps reading from that board's own API server, without waiting for the answers.
  void start_reads(std::size_t board, Duration interval);
  /// Creates ConfigMaps until etcd refuses one. False if that does not happen in time.
  bool fill_etcd(Duration timeout);
  /// The disks are full, so that writes are refused until make_room().
  void expect_refusals() { is_full_ = true; }
  /// Deletes those ConfigMaps. False if that does not succeed in time.
  bool make_room(Duration timeout);
  /// When a request of start_writes() last succeeded.
  MonotonicTime last_success() const { return last_success_; }
  /// Whether a write has succeeded since make_room().
  bool has_written() const { return has_written_; }

 private:
  struct Session {
    std::string holder;
    kube::Client* api = nullptr;
  };

  kube::Client& connect(std::string ip, std::uint16_t port);
  kube::Client* at_virtual_ip(Session* session);
  bool wait_for(Task<void> task, Duration timeout);
  Task<void> write(Duration pause);
  Task<void> read(kube::Client* api, Duration interval);
  Task<void> read_once(kube::Client* api);
  Task<void> fill();
  Task<void> remove_ballast();

  Cluster& cluster_;
  tripod::sim::SimBoard machine_;
  VirtualIpNetwork network_;
  std::shared_ptr<const tls::Context> tls_;
  std::list<http::NetworkTransport> transports_;
  std::list<kube::Client> clients_;
  Scope scope_;
  int ballast_count_ = 0;
  bool is_full_ = false;
  bool has_written_ = false;
  MonotonicTime last_success_;
};

}  // namespace tripod::node::sim
