#pragma once
// Finds the files that a pod keeps in an emptyDir on the disk, or below a VOLUME of its images.
// Caches, logs, sockets and what init containers write do not count. Loop thread only.

#include "firmware/kube/pods/pod_files.h"
#include "firmware/kubelet/commons.h"
#include "firmware/kubelet/pods/view.h"

namespace tripod::kubelet {

Task<std::vector<kube::PodFiles>> find_pod_files(Commons* commons, kube::ObjectPtr pod,
                                                 PodView view);

}  // namespace tripod::kubelet
