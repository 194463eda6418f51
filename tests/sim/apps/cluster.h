#pragma once
// The boards of a scenario around the product's API server. All share that one server and an etcd
// in memory, which fails every request while the voters that are on are no majority.
//
// Never destroyed, because its processes do not stop: run each seed in a process of its own.

#include <list>

#include "firmware/apiserver/server.h"
#include "platform/http/in_process.h"
#include "tests/sim/apps/board.h"
#include "tests/unit/firmware/apiserver/memory_etcd.h"

namespace tripod::apps_sim {

/// Longer than a node's grace period, the default toleration, and the move of a volume after both.
inline constexpr Duration failover_time_max = std::chrono::minutes(8);

class Cluster {
 public:
  /// Returns when the scenario has been played and the cluster has settled.
  Cluster(std::uint64_t seed, const Scenario& scenario);
  ~Cluster() = delete;

  void cut_power(Board& board);
  /// Adds the nodes and pods to the trace.
  void trace_state();
  /// Runs the simulation until the task has ended.
  template <typename T>
  T wait_for(Task<T> task) {
    std::optional<T> result;
    scope_.spawn(store_result(std::move(task), &result));
    simulation_.run_until([&] { return result.has_value(); }, std::chrono::minutes(1));
    CHECK(result.has_value());
    return std::move(*result);
  }

  sim::Simulation& simulation() { return simulation_; }
  sim::SimFabric& fabric() { return fabric_; }
  etcd::Client& etcd() { return etcd_; }
  /// As the owner.
  kube::Client& api() { return api_; }
  http::Transport& connect(std::string user, std::string group);

  const std::vector<Board*>& boards() const { return boards_; }
  Board& board(std::string_view name) const;
  bool has_quorum() const { return !etcd_.failure; }
  bool any_board_has(const std::string& image) const;
  /// A board that is on has a usable copy with every write that the volume has acknowledged.
  bool has_all_writes(const std::string& volume) const;

 private:
  template <typename T>
  static Task<void> store_result(Task<T> task, std::optional<T>* result) {
    result->emplace(co_await std::move(task));
  }

  void play(const Scenario& scenario);
  void step_devices();
  void step_device(const std::string& volume, VolumeDisk::Device& device);

  sim::Simulation simulation_;
  sim::Links links_{simulation_};
  sim::SimFabric fabric_{simulation_, links_};
  sim::SimBoard host_{simulation_, fabric_, "api", "10.0.0.1"};
  test::MemoryEtcd etcd_{host_.queue()};
  metrics::Registry metrics_;
  apiserver::Server server_;
  std::list<http::InProcessTransport> transports_;
  kube::Client api_;
  std::vector<Board*> boards_;
  std::map<std::string, storage::sim::Blocks> acknowledged_;  // by volume
  std::int64_t last_write_ = 0;
  Scope scope_{host_.queue()};
};

}  // namespace tripod::apps_sim
