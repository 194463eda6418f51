#pragma once
// Creates and deletes the directories of local volumes (firmware/kube/volumes/local_volume_jobs.h).
// Loop thread only.

#include "firmware/kubelet/commons.h"

namespace tripod::kubelet {

/// Such a pod gets no worker.
bool is_local_volume_job(const json::Value& pod);

/// Until the pod's status has the outcome, or the pod is gone.
Task<void> run_local_volume_job(Commons* commons, kube::ObjectPtr pod);

}  // namespace tripod::kubelet
