#pragma once
// One board. A member runs the product's controller manager, scheduler, storage agent and fencing
// agent, and the model of the kubelet. A worker runs the last two, and a witness nothing.
// It loses its power, but is never destroyed.

#include "firmware/controllers/manager.h"
#include "firmware/fencing/agent.h"
#include "firmware/scheduler/scheduler.h"
#include "platform/sim/board.h"
#include "tests/sim/apps/kubelet.h"
#include "tests/sim/apps/volume_disk.h"

namespace tripod::apps_sim {

class Cluster;

class Board {
 public:
  Board(Cluster& cluster, BoardSpec spec);
  ~Board() = delete;

  void start();
  void cut_power();

  const std::string& name() const { return spec_.name; }
  Role role() const { return spec_.role; }
  bool is_on() const { return is_on_; }
  const Kubelet& kubelet() const { return kubelet_; }
  VolumeDisk& disk() { return disk_; }
  /// Null unless it is a member.
  const storage::Agent* storage() const { return storage_ ? &*storage_ : nullptr; }

 private:
  fencing::Agent::Options fencing_options();
  void start_member_roles();

  Cluster& cluster_;
  BoardSpec spec_;
  bool is_on_ = true;
  sim::SimBoard hardware_;
  os::World world_ = hardware_.world();
  metrics::Registry metrics_;
  kube::Client api_;
  kube::Informer nodes_;
  VolumeDisk disk_;
  std::optional<storage::Agent> storage_;
  Kubelet kubelet_;
  fencing::Agent fencing_;
  std::optional<controllers::ControllerManager> controllers_;
  std::optional<scheduler::Scheduler> scheduler_;
  Scope scope_{world_.executor};
};

}  // namespace tripod::apps_sim
