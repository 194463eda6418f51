#pragma once
// What lets pods and their data outlive this board, composed: fencing and replicated volumes, and
// their connections to the kubelet, etcd and the API server. Loop thread only.

#include "firmware/apiserver/server.h"
#include "firmware/etcd/member.h"
#include "firmware/fencing/agent.h"
#include "firmware/kubelet/volumes/replicated.h"
#include "firmware/node/pod_role.h"
#include "firmware/storage/agent.h"

namespace tripod::node {

class Failover final : kubelet::ReplicatedVolumes {
 public:
  /// All of it outlives this.
  struct Dependencies {
    PodRole& pods;
    http::Transport& api;  // the board's own API server as system:masters, or the kubelet's
    kube::SharedTexts texts;
    metrics::Registry& metrics;
    // Null on a board that lacks the role etcd or apiserver.
    etcd::Member* member = nullptr;
    etcd::Client* etcd = nullptr;
    os::Replicas* replicas = nullptr;
  };

  Failover(const Config& config, Dependencies dependencies, os::World world);

  /// Until its scope is cancelled.
  Task<void> run();
  /// The machine goes down: says so, ends the pods, and detaches the volumes.
  Task<void> shut_down();
  /// Null: this board has none.
  storage::Agent* storage() { return storage_ ? &*storage_ : nullptr; }
  /// As GET /tripod/v1/volumes has them; "unknown" before the first quorum, if there are any.
  json::Value volumes() const;

 private:
  Task<Result<std::string>> acquire(std::string volume, std::string pod_uid) override;
  void release(const std::string& pod_uid) override;

  PodRole& pods_;
  kube::Client fencing_api_;  // its own, so that nothing delays an objection
  kube::Client storage_api_;
  fencing::Agent fencing_;
  std::optional<storage::Agent> storage_;
};

/// The routes of firmware/storage/api. `next` gets all other paths.
class VolumeService final : public apiserver::Extension {
 public:
  /// `failover` is null until the kubelet has started.
  VolumeService(const std::unique_ptr<Failover>& failover, apiserver::Extension& next)
      : failover_(failover), next_(next) {}

  Task<Answer> answer(Request request) override;

 private:
  const std::unique_ptr<Failover>& failover_;
  apiserver::Extension& next_;
};

}  // namespace tripod::node
