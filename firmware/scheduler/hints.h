#pragma once
// Queueing hints: whether a change of the cluster may help a pod that no node would take. A pod
// remembers which plugins rejected it, and only those are asked. Pure; borrows everything.
//
// Each node was rejected by one of these plugins, so the pod cannot fit before one of them changes
// its answer or a node is added. A hint may say yes in vain. It must not say no when its plugin's
// answer for some node may have turned to yes, now or once less important pods are preempted.

#include "firmware/kube/client/store.h"
#include "firmware/scheduler/plugins/neighbours.h"

namespace tripod::scheduler {

/// What has happened, as bits: one update may be several things.
using Causes = std::uint32_t;
namespace cause {
inline constexpr Causes node_added = 1U << 0;
inline constexpr Causes node_removed = 1U << 1;
inline constexpr Causes node_labels = 1U << 2;
inline constexpr Causes node_taints = 1U << 3;  // or its cordon
inline constexpr Causes node_allocatable = 1U << 4;
// Of another pod, which has a node or is nominated for one:
inline constexpr Causes pod_placed = 1U << 5;
inline constexpr Causes pod_left = 1U << 6;
inline constexpr Causes pod_changed = 1U << 7;
// Of the waiting pod itself:
inline constexpr Causes own_labels = 1U << 8;  // or its controller
inline constexpr Causes own_tolerations = 1U << 9;
inline constexpr Causes own_device_claims = 1U << 10;
inline constexpr Causes own_spec = 1U << 11;  // anything else in it
// An object was added, changed or removed:
inline constexpr Causes name_space = 1U << 12;
inline constexpr Causes claim = 1U << 13;
inline constexpr Causes volume = 1U << 14;
inline constexpr Causes storage_class = 1U << 15;
inline constexpr Causes csi_node = 1U << 16;
inline constexpr Causes device_claim = 1U << 17;
inline constexpr Causes device_class = 1U << 18;
inline constexpr Causes slice = 1U << 19;
inline constexpr Causes csi_driver = 1U << 20;
inline constexpr Causes storage_capacity = 1U << 21;
inline constexpr Causes attachment = 1U << 22;
// What a node declares:
inline constexpr Causes node_features = 1U << 23;
}  // namespace cause

/// Pointers are null where there was or is no such thing.
struct ClusterEvent {
  Causes causes = 0;  // 0: nothing that a filter looks at
  const NodeInfo* node_before = nullptr;
  const NodeInfo* node = nullptr;  // as it is now; for a pod's event, the pod's node
  const PodInfo* pod_before = nullptr;
  const PodInfo* pod = nullptr;
  const kube::Change* object = nullptr;

  static ClusterEvent of_node(const NodeInfo* before, const NodeInfo* now);
  static ClusterEvent of_pod(const PodInfo* before, const PodInfo* now, const NodeInfo* node);
  static ClusterEvent of_waiting_pod(const json::Value& before, const json::Value& now);
  static ClusterEvent of_object(Causes kind, const kube::Change& change);
};

/// Why a pod waits.
struct Rejection {
  PodPtr pod;
  const Profile* profile = &default_profile();
  Plugins plugins;        // none: there was no node to ask
  bool has_node = false;  // it keeps room there, and waits for its volumes or devices
};

/// What hints look up, as it is after the event.
struct HintSources {
  const kube::Store& claims;  // PersistentVolumeClaims
  NamespaceLabels namespaces;
};

bool may_help(const ClusterEvent& event, const Rejection& rejection, const HintSources& sources);

}  // namespace tripod::scheduler
