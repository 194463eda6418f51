#pragma once
// All work that enters a volume's file system goes through here, never through the lane: the file
// system may be that of a server that does not answer (NFS, also behind a hostPath or a CSI
// driver). Then only the pods that use it wait. Loop thread only.

#include "firmware/kubelet/commons.h"

namespace tripod::kubelet {

using JobVerb = os::VolumeJob::Verb;

/// Fails with `timeout` after two minutes, and with `cancelled` as soon as its scope is. A job that
/// visits all files of a volume has an hour, a copy a day, and `disk` three seconds.
Task<Result<std::string>> run_job(Commons* commons, os::VolumeJob job);

/// os::PodGround::persist_host_path(), on a machine that needs it.
Task<Result<bool>> persist_host_path(Commons* commons, std::string path, std::string kind);
/// Follows persist_host_path() for a persistent volume. On such a machine, it moves an empty folder
/// of the root to the disk, and fails if what is written at `path` would still be in memory.
Task<Result<>> keep_volume_on_disk(Commons* commons, std::string path, bool is_written);

/// Gives a volume's files to the pod's fsGroup, if it has one.
Task<Result<>> apply_fs_group(Commons* commons, kube::ObjectPtr pod, std::string path);

/// Has a pod's claims as NAME-OF-THE-VOLUME, where backup agents look for them.
std::string claims_folder(const Commons& commons, std::string_view pod_uid);
/// Makes the folder `source` seen at `name` below claims_folder(), unless it is there already.
Task<Result<>> bind_claim(Commons* commons, std::string pod_uid, std::string source,
                          std::string name);

/// Removes a folder, and detaches what is mounted below it, also if that does not answer.
Task<Result<>> remove_with_mounts(Commons* commons, std::string folder);
/// Whether the file system at `point` tells its size, or an error, in time.
Task<bool> has_answer(Commons* commons, std::string point, std::chrono::seconds timeout);

/// Unmounts a pod's claims_folder(), its NFS shares, and the parts of volumes that its containers
/// had. It succeeds also when their servers do not answer.
Task<Result<>> unmount_volumes(Commons* commons, std::string pod_uid);

}  // namespace tripod::kubelet
