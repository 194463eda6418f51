#pragma once
// How many operations the kubelet has done and how long they took, with the original's series.
// `began` is the time at which an operation began that has just ended. Loop thread only.

#include "platform/base/metrics.h"
#include "platform/os/board.h"

namespace tripod::kubelet {

class OperationMetrics {
 public:
  explicit OperationMetrics(os::World world);

  /// From seeing a pod until all its containers have started.
  void pod_started(MonotonicTime began);
  /// `type`: "create", "sync" or "kill".
  void pod_synced(std::string type, MonotonicTime began);
  /// `type`: "run_podsandbox", "pull_image", "create_container", "start_container", ...
  void runtime_operation(std::string type, MonotonicTime began, bool succeeded);
  /// `type`: "container", "init_container" or "ephemeral_container".
  void container_terminated(std::string type, int exit_code, std::string reason);
  /// It fails if its sandbox or the first run of a container does not start.
  void user_namespace_pod_started() { user_namespace_pods_.add(); }
  void user_namespace_pod_failed() { user_namespace_errors_.add(); }
  /// `plugin`: "kubernetes.io/nfs"
  void volume_mounted(std::string plugin, MonotonicTime began, bool succeeded);

  metrics::Registry& registry() { return registry_; }

 private:
  void observe(std::string_view name, std::string_view help, const metrics::Labels& labels,
               MonotonicTime began);

  os::Clock& clock_;
  metrics::Registry registry_;
  metrics::Counter& user_namespace_pods_ = registry_.counter(
      "kubelet_started_user_namespaced_pods_total", "Starts of pods with a user namespace.");
  metrics::Counter& user_namespace_errors_ =
      registry_.counter("kubelet_started_user_namespaced_pods_errors_total",
                        "Failed starts of pods with a user namespace.");
};

}  // namespace tripod::kubelet
