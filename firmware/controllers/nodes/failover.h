#pragma once
// Which pods of a fenced node are replaced (docs/failover.md). Pure.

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

/// Why the pod is not deleted now; empty: it is.
std::string failover_obstacle(const FailoverView& view);

}  // namespace tripod::controllers
