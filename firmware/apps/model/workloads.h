#pragma once
// The applications of a snapshot, their pods, and what would replace each pod. Pure.

#include "firmware/apps/model/new_pod.h"

namespace tripod::apps {

/// The built-in kinds that an application can have.
inline constexpr kube::Resource workload_resources[] = {
    kube::resources::deployments,   kube::resources::cron_jobs,
    kube::resources::stateful_sets, kube::resources::daemon_sets,
    kube::resources::replica_sets,  kube::resources::replication_controllers,
    kube::resources::jobs};

struct Pod {
  enum class State : std::uint8_t {
    bound,
    pending,
    missing,   // its controller has yet to make it
    next_run,  // of a CronJob
  };

  State state = {};
  scheduler::PodPtr info = {};
  bool is_ready = false;
  std::vector<Mount> mounts = {};
  std::vector<Mount> ephemeral_mounts = {};    // it needs them only until it is replaced
  const kube::Resource* controller = nullptr;  // null: none of workload_resources
  /// Its successor; for a pod without a node, itself. Replicas share one. Null: there is none.
  std::shared_ptr<const NewPod> next = {};
  /// Its successor is made only when it is gone, not when its deletion begins.
  bool must_end_first = false;
  std::int64_t ordinal = -1;  // if it waits for the pods with lower ones

  bool has_controller(const kube::Resource& kind) const {
    return controller != nullptr && *controller == kind;
  }
};

struct Workload {
  App summary;
  bool has_foreign_controller = false;
  std::vector<Pod> pods = {};   // ordered by ordinal
  std::set<Mount> mounts = {};  // also those that no pod uses now
  kube::Labels template_labels = {};
  bool uses_host_network = false;
  bool has_failed = false;          // of a Job
  bool has_uncounted_pods = false;  // too many are missing

  /// Finished Jobs and pods are no applications, unless a Job has failed.
  bool is_listed() const {
    return !pods.empty() || has_failed || summary.is_stopped ||
           (!has_foreign_controller && summary.kind != "Job" && summary.kind != "Pod");
  }
};

/// Ordered by namespace, name and kind.
std::vector<Workload> read_workloads(const Snapshot& snapshot);

}  // namespace tripod::apps
