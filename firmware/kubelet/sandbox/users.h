#pragma once
// A pod with `hostUsers: false` has 65,536 users and groups that nobody else on the node has; its
// root is one of them. Files are not changed for that: they are mounted with their owners mapped
// (Linux 6.3 and later). Calls that return a Result are for the lane.

#include "firmware/kubelet/commons.h"
#include "firmware/kubelet/making/bundle.h"

namespace tripod::kubelet {

/// The runtime mounts as the pod's root, who may not enter the node's folders. So what a container
/// needs is mounted below a folder that only this user may enter.
std::string reachable_folder(const Commons& commons, std::string_view pod_uid);
std::string reachable_folder(const Commons& commons, std::string_view pod_uid, std::string_view id);

/// Of the pod's user namespace; empty: it has none.
std::string users_file(const Commons& commons, const json::Value& pod);

/// The machine's number of the pod's root; 0 for a pod with the machine's users. Chosen by the
/// first call, and is the pod's until its folder in memory is removed.
Result<std::uint32_t> take_users(const Commons& commons, const json::Value& pod);
/// Mounts a container's root and volumes below reachable_folder(), and names them there.
Task<Result<>> make_reachable(Commons* commons, std::string id, BundleFacts* facts);

}  // namespace tripod::kubelet
