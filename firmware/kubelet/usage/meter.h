#pragma once
// Measures what pods use. The work is done on the lane. Loop thread only.

#include "firmware/kubelet/commons.h"
#include "firmware/kubelet/pods/view.h"
#include "firmware/kubelet/usage/sample.h"

namespace tripod::kubelet {

struct Measures {
  bool groups = false;
  bool folders = false;  // visits every file that the pods have written
  bool traffic = false;
  bool claims = false;
};

/// Which groups and volumes a pod has; nothing is measured yet.
PodSample empty_sample(const Commons& commons, kube::ObjectPtr pod, const PodView& view);
/// Fills in samples that empty_sample() made.
Task<std::vector<PodSample>> measure(Commons* commons, std::vector<PodSample> pods, Measures what);
/// The same, and the node around them.
Task<NodeSample> measure_node(Commons* commons, std::vector<PodSample> pods, Measures what);

}  // namespace tripod::kubelet
