#pragma once
// The server process of one board: the product's agents for storage and fencing, and a model of the
// kubelet. It is killed, but never destroyed.

#include "firmware/fencing/agent.h"
#include "firmware/storage/agent.h"
#include "platform/sim/board.h"
#include "tests/sim/failover/control_plane.h"
#include "tests/sim/failover/replicas.h"

namespace tripod::storage::sim {

/// The one pod that wants the volume, as the API has it.
struct Pod {
  std::string uid;  // empty: there is none
  std::string board;
  bool evicted = false;
};

class Server {
 public:
  struct Setup {
    Options options;
    tripod::sim::SimBoard& hardware;
    Kernel& kernel;
    KeyStore& etcd;
    http::Transport& api;
    Pod& pod;
    const bool& folder_in_use;
    Connectivity connectivity;
    SimReplicas::Hooks hooks;
    std::function<bool(std::string_view board)> pings;
  };

  explicit Server(Setup setup);
  ~Server() = delete;

  void kill();
  void set_frozen(bool frozen) { queue_.set_paused(frozen); }
  void set_clock_rate(double rate) { clock_.set_rate(rate); }
  void notify() { etcd_.notify(); }
  /// As before a reboot. has_shut_down() says when it is over.
  void shut_down();
  bool has_shut_down() const { return has_shut_down_; }

  /// Its answer to GET /tripod/v1/volumes, for the one volume. Null without one.
  json::Value describe_volume() const;
  /// `done` is never called if the server dies or hangs.
  void request(std::string method, std::string path, Bytes body,
               std::function<void(Result<Routes::Reply>)> done);

 private:
  os::World world();
  fencing::Agent::Options fencing_options();
  Task<void> run_kubelet();
  Task<Result<>> kill_replaced_pods();
  Task<void> run_shutdown();
  Task<void> answer(std::string method, std::string path, Bytes body,
                    std::function<void(Result<Routes::Reply>)> done);
  void release_all_but(const std::string& uid);
  std::string assigned_pod() const;

  Setup setup_;
  tripod::sim::BoardQueue queue_;
  tripod::sim::DriftingClock clock_{queue_};
  SimReplicas replicas_;
  SimEtcdClient etcd_;
  SimApiTransport transport_;
  kube::Client api_;
  kube::Informer nodes_;
  metrics::Registry metrics_;
  fencing::Agent fencing_;
  Agent storage_;
  std::set<std::string> asked_;  // pods that have asked for the volume
  std::set<std::string> evicted_;
  std::set<std::string> answered_pings_;
  bool shuts_down_ = false;
  bool has_shut_down_ = false;
  Scope scope_{queue_};
};

}  // namespace tripod::storage::sim
