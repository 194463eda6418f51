#pragma once
// One board, composed: reads what its configuration says it is, starts the roles in order, drains
// and stops them in the opposite order. Holds no decisions of its own.
//
//   auto prepared = co_await prepare(world, &config, tell);        // provisioning/join.h
//   auto node = Node::create(world, config, memory_bytes);         // reads certificates
//   auto started = co_await (*node)->start();                      // one clear error, or serving
//   co_await (*node)->stop();                                      // before it dies
//
// Loop thread only. Several may live in one process, each with its own world.

#include <functional>
#include <memory>

#include "firmware/node/config/config.h"
#include "platform/async/task.h"
#include "platform/boards/supervise/heartbeat.h"
#include "platform/os/board.h"

namespace tripod::etcd {
class Client;
}

namespace tripod::http {
class Handler;
}

namespace tripod::os {
class Addresses;
class CrashRecord;
class Relay;
}  // namespace tripod::os

namespace tripod::update {
class Slots;
}

namespace tripod::node {

struct PodMachine;

class Node {
 public:
  /// What it may hold for callers follows from the machine's memory.
  static Result<std::unique_ptr<Node>> create(os::World world, Config config,
                                              std::uint64_t memory_bytes);
  /// CHECKs that stop() has ended, when start() was called.
  ~Node();

  /// The boot slots of the machine, for updates over the network; before start(), and to outlive
  /// the node. Without, they are refused.
  void use_slots(update::Slots& slots);
  /// The addresses of the machine, for [balancer] virtual-ip; likewise. Without, this board never
  /// has it.
  void use_addresses(os::Addresses& addresses);
  /// What the connections of clients pass through; likewise. A board that balances needs it.
  void use_relay(os::Relay& relay);
  /// For a component with upstream's command line: it has no local port, and its API server
  /// listens at `api_ip`, which may differ from the advertised address.
  void run_as_component(std::string api_ip);
  /// What runs pods; likewise. A board with the role kubelet needs it.
  void use_pods(const PodMachine& machine);
  /// Tells how the last process ended; likewise. Without it, nothing is put in quarantine.
  void use_crash_record(os::CrashRecord& record);
  /// How long a turn of the loop worked, for the metrics.
  void observe_turn(Duration worked);
  /// Returns when every role of this board serves or campaigns. After a failure, stop() cleans up.
  Task<Result<>> start();
  /// For process 1, and for people: whether it serves, and if not, whether this board is to blame.
  boards::Heartbeat health() const;
  /// Before stop(), when the machine goes down: ends the containers with their hooks and grace.
  Task<void> shut_down_pods();
  /// Says "not ready", lets requests under way end, releases leases, hands over Raft leadership,
  /// closes files.
  Task<void> stop();
  /// Called at most once, when this board can go no further and says why: to be stopped.
  void on_end(std::function<void(Error)> end) { on_end_ = std::move(end); }

 private:
  struct Parts;
  explicit Node(std::unique_ptr<Parts> parts);

  Task<Result<>> start_etcd();
  Task<Result<>> become_voter();
  Result<> serve_etcd_metrics();
  /// What the API server keeps its objects in.
  etcd::Client& store();
  Task<Result<>> start_apiserver();
  /// On the port of the API server; `next` gets all other requests.
  Result<> serve_updates(http::Handler& next);
  Task<Result<>> start_worker();
  Task<Result<>> start_components();
  Result<> start_balancer();
  /// All boards share these addresses from now on.
  void share(std::vector<std::string> addresses);
  Task<Result<>> start_kubelet();
  Result<> start_local_http();
  void start_renewal();
  void make_notifier();
  /// What tells people and /metrics how the board is.
  void start_watching();
  void take_new_certificates();
  Result<> ready() const;

  void end_for_removal();

  std::unique_ptr<Parts> parts_;
  std::function<void(Error)> on_end_;
};

}  // namespace tripod::node
