#pragma once
// A container's share of the machine, in the units of control groups. Pure.

#include <span>

#include "firmware/kube/client/store.h"
#include "firmware/kubelet/options.h"
#include "platform/json/json.h"
#include "platform/os/pod_ground.h"

namespace tripod::kubelet {

/// `linux.resources` of the runtime's configuration, but for devices.
/// A container without a limit of its own has that of its pod.
json::Object make_resources(const json::Value& pod, const json::Value& container);
/// The requests and limits of CPU and memory that the pod's cgroup gets, without the overhead.
json::Value pod_resources(const json::Value& pod);
/// What a pod's containers may take together.
os::GroupLimits pod_limits(const json::Value& pod, const Options& options,
                           const os::MachineFacts& machine);
/// The CPU weight of the group of Burstable pods, which stands beside each Guaranteed pod.
std::uint64_t burstable_shares(std::span<const kube::ObjectPtr> pods);
/// All pods of the machine: what runs beside them comes first.
os::GroupLimits all_pods_limits(const Options& options, const os::MachineFacts& machine);
/// Memory that no pod may count on.
std::uint64_t reserved_bytes(const Options& options, const os::MachineFacts& machine);

/// Of the priority classes system-cluster-critical and system-node-critical.
bool is_critical_pod(const json::Value& pod);
/// Who goes first when memory runs out: -1000 (last) to 1000.
int out_of_memory_score(const json::Value& pod, const json::Value& container,
                        std::uint64_t machine_bytes);
/// "/burstable/pod1234": where the control groups of a pod's containers are.
std::string group_below_all_pods(const json::Value& pod);

}  // namespace tripod::kubelet
