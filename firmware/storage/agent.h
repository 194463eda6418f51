#pragma once
// The replicated volumes of one board. Loop thread only; what is given outlives it.

#include "firmware/storage/api/provisioner.h"
#include "firmware/storage/api/routes.h"

namespace tripod::storage {

/// As the board's own etcd member knows it.
struct Membership {
  std::uint64_t history = 0;  // 0: not known yet
  std::set<std::string> boards;
};

class Agent {
 public:
  struct Dependencies {
    etcd::Client& etcd;
    kube::Client& api;
    kube::Informer& nodes;
    os::Replicas& replicas;
    metrics::Registry& metrics;
    std::function<Membership()> membership;
    PodHooks pods;
  };

  Agent(Options options, Dependencies dependencies, os::World world);

  /// Until its scope is cancelled; mounts and replication go on.
  Task<void> run();
  /// While run() goes on: unmounts and detaches all, because the machine goes down.
  /// Boards that go down with it may need its copies and its vote until `pods_end_by`.
  Task<void> shut_down(MonotonicTime pods_end_by);

  /// See Volume.
  Task<Result<std::string>> acquire(std::string volume, std::string pod_uid);
  void release(const std::string& pod_uid);

  /// The answer to GET /tripod/v1/volumes.
  Result<json::Value> list() const;
  bool began_empty() const { return records_.began_empty(); }
  Routes& routes() { return routes_; }

 private:
  struct NodeFacts {
    bool holds_copies = false;
    std::string problem;
    bool is_down = true;
    bool is_fenced = false;
    bool is_stopping = false;
    MonotonicTime since{};  // it is down, or up
  };

  Task<void> serve();
  Task<void> announce();
  Result<> find_volumes();
  Task<void> run_volume(std::string name);
  void on_node(const kube::Change& change);
  void on_record(const std::string& name);
  void update_boards();
  void wake_all();
  void set_metrics();

  Dependencies dependencies_;
  RecordStore records_;
  Context context_;
  ClassChanges class_changes_;
  Routes routes_;
  std::map<std::string, NodeFacts> nodes_;
  std::optional<std::string> problem_;  // of this board, once it is probed; empty: none
  Scope* workers_ = nullptr;
};

}  // namespace tripod::storage
