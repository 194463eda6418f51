#pragma once
// Clears away what is left of containers and pods, after an orderly end or after a crash at any
// moment. Each step may be repeated. Loop thread only.

#include <set>

#include "firmware/kubelet/commons.h"

namespace tripod::kubelet {

/// What the runtime knows of a container, and its files. Its folder stays, with its record.
Task<void> remove_run(Commons* commons, std::string pod_uid, std::string id);
/// The files of all containers but those of `living` (Starter::root_folder). Before any pod begins.
Task<Result<>> sweep_roots(Commons* commons, std::set<std::string> living);
/// Of the pods that have a folder in memory or on the disk.
Task<Result<std::set<std::string>>> uids_with_folders(Commons* commons);
/// Gives back its devices and CSI volumes. Before sweep_pod(), which removes their records.
Task<Result<>> release_from_plugins(Commons* commons, std::string uid);
/// Everything of a pod that nothing runs of: mounts, control groups, folders and logs. If it
/// fails, uids_with_folders() still has the pod.
Task<Result<>> sweep_pod(Commons* commons, std::string uid);

}  // namespace tripod::kubelet
