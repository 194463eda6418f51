#pragma once
// What the volumes of a pod say about its node: upstream's plugins VolumeRestrictions,
// NodeVolumeLimits, VolumeBinding and VolumeZone. A claim that waits for its first pod is given a
// free volume by that volume's claimRef, or else the node by an annotation; the volume controller
// does the rest. Pure but for reading the caches.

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

/// Volumes that a node holds, also when their pods are gone.
inline constexpr kube::Resource volume_attachments{"storage.k8s.io", "v1", "volumeattachments",
                                                   "VolumeAttachment", false};
inline constexpr std::string_view by_node = "node";

/// Names of volumes whose claimRef is being written, each with the key of its claim.
using PromisedVolumes = std::map<std::string, std::string, std::less<>>;

struct Volumes {
  const kube::Store& claims;
  const kube::Store& volumes;
  const kube::Store& classes;
  const kube::Store& csi_nodes;
  const kube::Store& csi_drivers;
  const kube::Store& capacities;
  const kube::Store& attachments;  // with the index `by_node`
  const PromisedVolumes& promised;
  const Nodes& nodes;
  const Profile& profile;
};

/// Why the pod can go nowhere yet; empty if nothing speaks against it.
std::string missing_claims(const Volumes& stores, const PodInfo& pod);
Refusal refuse_volumes(const Volumes& stores, const PodInfo& pod, const NodeInfo& node);
/// Higher where fewer replicated volumes have to be copied, and then where fewer change roles.
int data_locality(const Volumes& stores, const PodInfo& pod, const NodeInfo& node);
/// For each class of the pod's unbound claims, the percentage that they would take of their volumes
/// or, if all are to be provisioned, of the driver's capacity on that node.
std::vector<std::int64_t> storage_utilization(const Volumes& stores, const PodInfo& pod,
                                              const NodeInfo& node);

/// A claim that is not bound yet, and the volume that it is to get; null: a new one.
struct VolumeChoice {
  kube::ObjectPtr claim;
  kube::ObjectPtr volume;
};
/// Of a node that was not refused. The pod has to wait until these claims are bound.
std::vector<VolumeChoice> choose_volumes(const Volumes& stores, const PodInfo& pod,
                                         const NodeInfo& node);
/// The pod has claims that are not bound, and the choice of that node is written for each of them.
bool are_volumes_coming(const Volumes& stores, const PodInfo& pod, const NodeInfo& node);
/// The patch for its volume, or without one, for its claim. Null: the choice is written already.
json::Value patch_of(const VolumeChoice& choice, std::string_view node);

inline constexpr std::string_view selected_node = "volume.kubernetes.io/selected-node";

}  // namespace tripod::scheduler
