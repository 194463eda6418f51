#pragma once
// The pod-resources API (k8s.io/kubelet/pkg/apis/podresources/v1), by which exporters of metrics
// and network plugins find out which container has which device. Loop thread only.

#include "firmware/kubelet/commons.h"

namespace tripod::kubelet {

/// Serves it at `pod-resources/kubelet.sock` until its scope is cancelled. `active_pods`: those of
/// this node that have not ended.
Task<void> serve_pod_resources(Commons* commons,
                               std::function<std::vector<kube::ObjectPtr>()> active_pods);

}  // namespace tripod::kubelet
