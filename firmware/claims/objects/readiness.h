#pragma once
// Waits for the workloads that were ready when they were saved. Loop thread only.

#include "firmware/admin/context.h"
#include "firmware/claims/objects/phases.h"

namespace tripod::operations::objects {

struct WorkloadState {
  const PlannedObject* object;
  std::int64_t wanted_pods = 1;
  bool is_ready = false;
  std::string reason = {};  // why not
};

using WorkloadStates = std::vector<WorkloadState>;

/// Waits for at most the context's timeout. It adds a warning to the plan for each address that has
/// not come back.
Task<Result<>> await_workloads(Context* context, kube::Client client, ObjectPlan* plan,
                               WorkloadStates* workloads);

/// Waits as long until `count` pods that use the claim "namespace/name" are ready. Returns why they
/// are not, or nothing.
Task<Result<std::string>> await_users(Context* context, kube::Client client, std::string claim,
                                      std::int64_t count);

/// A line for each one that is not ready.
std::string list_unready(const WorkloadStates& workloads);
json::Array workload_rows(const WorkloadStates& workloads);

}  // namespace tripod::operations::objects
