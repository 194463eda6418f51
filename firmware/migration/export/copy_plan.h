#pragma once
// Which claims are copied together, on which nodes, and which pods stop for it. Pure.
//
// `cluster` always has at least the objects of `planned_resources`, with apiVersion and kind.

#include <set>
#include <span>

#include "firmware/admin/plan.h"
#include "firmware/kube/client/resource.h"
#include "firmware/migration/folder/export_index.h"
#include "firmware/migration/storage.h"

namespace tripod::operations::exporting {

inline constexpr kube::Resource csi_nodes{"storage.k8s.io", "v1", "csinodes", "CSINode", false};
inline constexpr kube::Resource planned_resources[] = {
    kube::resources::nodes,          csi_nodes,
    kube::resources::volumes,        kube::resources::claims,
    kube::resources::pods,           kube::resources::deployments,
    kube::resources::replica_sets,   kube::resources::stateful_sets,
    kube::resources::daemon_sets,    kube::resources::replication_controllers,
    kube::resources::jobs,           kube::resources::cron_jobs,
    kube::resources::resource_quotas};

inline constexpr std::string_view obstacle_remedy =
    "try again when that has changed, or name the claims in --live to copy them while their pods "
    "run, or in --skip-claims to leave their files out";

using Objects = std::span<const json::Value>;
using ClaimKeys = std::set<std::string>;  // "namespace/name"

struct GroupedClaim {
  std::string name;
  std::string uid;
  bool is_exclusive = false;  // a second pod cannot mount it
};

/// Claims that share a workload, so that their archives must be of one moment.
struct ClaimGroup {
  std::string name_space;
  std::vector<GroupedClaim> claims;
  bool is_live = false;  // no pod stops

  std::string key_of(const GroupedClaim& claim) const { return name_space + "/" + claim.name; }
  /// "shop/data,shop/log"
  std::string label() const;
  /// Whether the pod has a node, and must not run during the copy. It may have ended.
  bool conflicts_with(const json::Value& pod) const;
};

struct ReaderPlan {
  std::string node;
  json::Value user = nullptr;  // a pod's securityContext with the workload's ids, if it has any
};

struct CopyPlan {
  std::vector<ReaderPlan> readers;   // one for each claim
  std::vector<json::Value> stopped;  // pods
  json::Array held;                  // label selectors of the pods that must not start
  std::string priority_class;        // with which those pods cannot preempt the transfer pods
  bool has_quota = false;
};

bool is_of_transfer(const json::Value& object);
ClaimKeys copied_claims(const migration::StoragePlan& storage);
std::vector<ClaimGroup> group_claims(Objects cluster, const ClaimKeys& copied,
                                     const ClaimKeys& live);
/// Whether the index has archives of these very claims, all from one pause.
bool is_saved(const ClaimGroup& group, const ExportIndex& index);

/// Fails if a claim cannot be read, or if a pod would not stay stopped or not come back. The code
/// is `unavailable` if that may pass by itself.
Result<CopyPlan> plan_copy(Objects cluster, const ClaimGroup& group);
/// Fails with `unavailable` while a StatefulSet would not replace a pod, since an earlier one of it
/// is not ready.
Result<> check_start_order(Objects cluster, const CopyPlan& plan);
/// Whether a controller makes a new pod if this one is deleted, and no work is lost by that.
bool is_replaceable(const json::Value& pod);
/// The ready pods with claims that were deleted since `earlier`, and whose workloads are not yet as
/// ready as they were. `now` has the pods and the workloads.
std::vector<std::string> pods_not_replaced(Objects earlier, Objects now);
/// What the copy stops, and what is lost by that. Its action is one line about the group.
Plan describe_copy(const ClaimGroup& group, const CopyPlan& copy);

}  // namespace tripod::operations::exporting
