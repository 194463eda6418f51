#pragma once
// In-place resize (KEP-1287). Resources are desired in the spec, then allocated by the node, and
// then applied to the cgroups. A PodWorker's pod has the allocated ones, and its view the applied
// ones. Pure.

#include "firmware/kube/quota/amounts.h"
#include "firmware/kubelet/pods/steps.h"

namespace tripod::kubelet {

inline constexpr std::string_view resize_pending_condition = "PodResizePending";
inline constexpr std::string_view resize_in_progress_condition = "PodResizeInProgress";

/// Two versions of one pod differ in the resources of a container, or in the pod's own.
bool resources_differ(const json::Value& pod, const json::Value& other);
/// `source` is another version of the pod.
json::Value with_resources_of(json::Value pod, const json::Value& source);
/// The pod as it was allocated before a reboot, as far as its status tells.
json::Value with_reported_resources(json::Value pod);

/// "Infeasible" or "Deferred" if the node cannot allocate `desired` in place of `allocated`.
/// `used`: the requests of all its pods, with `allocated`.
std::optional<Reason> resize_refusal(const json::Value& desired, const json::Value& allocated,
                                     const kube::Amounts& used, const kube::Amounts& allocatable);

/// What a container gets if it starts or is resized now.
AppliedResources resources_to_apply(const json::Value& pod, const json::Value& container);
/// A resource has changed whose resizePolicy is RestartContainer.
bool resize_needs_restart(const json::Value& pod, const json::Value& container, const Run& run);
/// A cgroup of the pod does not have the allocated resources yet.
bool is_resize_in_progress(const json::Value& pod, const PodView& view);

}  // namespace tripod::kubelet
