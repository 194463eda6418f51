#pragma once
// Asks the boards for the files that pods keep outside all claims, and names their loss in a plan.

#include "firmware/admin/boards/inventory.h"
#include "firmware/admin/context.h"
#include "firmware/kube/pods/pod_files.h"

namespace tripod::operations {

/// A node that does not answer within seconds is not among the report's `nodes`.
Task<kube::PodFilesReport> read_pod_files(Context* context, const Cluster* cluster);

struct EndingPod {
  const json::Value* pod;
  bool is_deleted;  // else only its containers start anew, and its emptyDirs stay
};

/// With a note for the remedy, and one for each pod whose node has not said what it has. Pure.
Plan plan_pod_file_losses(const kube::PodFilesReport& report, const std::vector<EndingPod>& pods);

/// For an operation that stops all containers, and deletes no pod. Pure.
Plan plan_container_file_losses(const kube::PodFilesReport& report);

/// For an operation that deletes those pods.
Task<Plan> losses_of_pods(Context* context, const Cluster* cluster, json::Array pods);
/// For one that deletes all pods of that board. Empty if it does not answer.
Task<Plan> losses_of_pods_on(Context* context, const Cluster* cluster, std::string board);

}  // namespace tripod::operations
