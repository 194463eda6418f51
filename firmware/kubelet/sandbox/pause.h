#pragma once
// A pod with shareProcessNamespace has one more container, whose process is number 1 for the others
// and reaps their orphans. It is this program (`tripod pause`) in an empty root, without rights,
// so no image is needed. Other pods have none. Loop thread only.

#include "firmware/kubelet/commons.h"

namespace tripod::kubelet {

/// The id of that container.
std::string pause_id(std::string_view pod_uid);
/// Starts it unless it runs.
Task<Result<>> start_pause(Commons* commons, kube::ObjectPtr pod);
/// No error when there is none.
Task<Result<>> remove_pause(Commons* commons, std::string pod_uid);
/// The file of the process namespace of a container that runs.
Task<Result<std::string>> process_namespace_of(Commons* commons, std::string id);

}  // namespace tripod::kubelet
