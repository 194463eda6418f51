#pragma once
// Which pods of a fenced node are replaced (docs/concepts/failover.md). Pure.

#include "firmware/controllers/shell/decision.h"

namespace tripod::controllers {

/// On a pod. "true": its volumes are no obstacle. "false": it keeps Kubernetes' timing.
inline constexpr std::string_view failover_annotation = "tripod.dev/failover";

struct FailoverView {
  const json::Value& pod;  // whole
  /// `spec.template` of its controller; null: not known.
  const json::Value* pod_template = nullptr;
  /// The PersistentVolume of a claim in its namespace; null: not bound.
  std::function<kube::ObjectPtr(std::string_view claim)> volume_of;
  int default_toleration_seconds = 300;
};

/// One of spec.volumes that the kubelet makes for this pod alone.
bool is_private_volume(const json::Value& volume);
/// Every node has this host path, and it holds no data of an application.
bool is_system_path(std::string_view path);
/// It is a DaemonSet's or a static pod.
bool belongs_to_node(const json::Value& pod);
/// Whether a drain evicts it. Pods without a controller stay: nothing would make them again.
bool is_drained(const json::Value& pod);

/// Why the pod is not deleted now; empty: it is.
std::string failover_obstacle(const FailoverView& view);

}  // namespace tripod::controllers
