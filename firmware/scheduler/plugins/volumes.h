#pragma once
// What the volumes of a pod say about its node: upstream's plugins VolumeRestrictions,
// NodeVolumeLimits, VolumeBinding and VolumeZone. A claim that waits for its first pod is given the
// node by an annotation; the volume controller does the rest. Pure but for reading the caches.

#include "firmware/kube/client/resource.h"
#include "firmware/kube/client/store.h"
#include "firmware/scheduler/plugins/neighbours.h"

namespace tripod::scheduler {

/// Which drivers a node has, and how many volumes of each it can hold.
inline constexpr kube::Resource csi_nodes{"storage.k8s.io", "v1", "csinodes", "CSINode", false};
/// Whether a driver tells how much room it has for new volumes, and how much that is where.
inline constexpr kube::Resource csi_drivers{"storage.k8s.io", "v1", "csidrivers", "CSIDriver",
                                            false};
inline constexpr kube::Resource storage_capacities{"storage.k8s.io", "v1", "csistoragecapacities",
                                                   "CSIStorageCapacity"};

struct Volumes {
  const kube::Store& claims;
  const kube::Store& volumes;
  const kube::Store& classes;
  const kube::Store& csi_nodes;
  const kube::Store& csi_drivers;
  const kube::Store& capacities;
  const Nodes& nodes;
  const Profile& profile;
};

/// Why the pod can go nowhere yet; empty if nothing speaks against it.
std::string missing_claims(const Volumes& stores, const PodInfo& pod);
Refusal refuse_volumes(const Volumes& stores, const PodInfo& pod, const NodeInfo& node);
/// Claims that are to be told the node first. The pod has to wait until they are bound.
std::vector<kube::ObjectPtr> waiting_claims(const Volumes& stores, const PodInfo& pod);

inline constexpr std::string_view selected_node = "volume.kubernetes.io/selected-node";

}  // namespace tripod::scheduler
