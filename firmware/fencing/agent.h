#pragma once
// A node's part in fencing (README.md): it answers for itself, and a member of the control plane
// watches the others. Loop thread only; what is given outlives it.

#include "firmware/fencing/detector.h"
#include "firmware/kube/client/informer.h"

namespace tripod::fencing {

class Agent {
 public:
  struct Options {
    std::string node;
    bool enabled = false;  // this node may be fenced
    /// Empty: this node fences no others.
    std::function<bool()> has_quorum;
    std::function<Pings(std::string_view node)> pings;
    /// Kills the containers of the pods that the API no longer has. `timeout`: some are left.
    std::function<Task<Result<>>()> kill_replaced_pods;
  };

  Agent(Options options, kube::Client& api, kube::Store& nodes, Logger log,
        metrics::Registry& metrics);

  /// Until its scope is cancelled.
  Task<void> run();
  /// The machine goes down in order, and its pods are to wait for it.
  Task<void> shut_down();

 private:
  struct Watched {
    Observation seen;
    Detector detector;
    bool is_written = false;  // right now
  };

  void on_node(const kube::Change& change);
  Task<void> answer_for_itself();
  Task<void> change_other(std::string node, Phase phase, std::string version);
  Task<Result<>> write(std::string node, Phase phase, std::string version);
  Phase resting_phase() const;

  Options options_;
  kube::Client& api_;
  Logger log_;
  metrics::Gauge& fenced_nodes_;
  Observation own_;
  std::map<std::string, Watched> others_;
  bool shuts_down_ = false;
  async::Signal own_changed_;
  async::Signal has_others_;
};

}  // namespace tripod::fencing
