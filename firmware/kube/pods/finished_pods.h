#pragma once
// Whether the default of terminated-pod-gc-threshold is a strict limit in this cluster. An API
// server puts the annotation on the namespace when it creates it. So clusters of release 0.4.0 or
// earlier lack it, and an update deletes none of their pods.

#include <string_view>

namespace tripod::kube {

inline constexpr std::string_view finished_pods_namespace = "kube-system";
inline constexpr std::string_view finished_pods_annotation = "tripod.dev/limit-finished-pods";

}  // namespace tripod::kube
