#pragma once
// Brings saved objects and their data back, from a backup or from an export. Each step can be
// repeated after an interruption. Loop thread only.

#include "firmware/admin/context.h"
#include "firmware/claims/objects/create.h"
#include "firmware/claims/objects/phases.h"

namespace tripod::operations::objects {

/// What a backup and an export do in their own ways. The first two are called in this order.
class ObjectSource {
 public:
  virtual ~ObjectSource() = default;

  /// The namespaces and definitions exist.
  virtual Task<Result<>> prepare() = 0;
  /// All claims exist, and no workload does. On success, each claim has its data.
  virtual Task<Result<>> fill_claims() = 0;
  /// How to go on without those objects, which the cluster has refused.
  virtual std::unexpected<Error> explain_refusals(
      const std::vector<const PlannedObject*>& refused) const = 0;
};

/// Tries the new objects by dry runs and against the quotas, and assigns their phases again. It
/// changes nothing in the cluster.
Task<Result<>> check_plan(Context* context, Session session, const Destination* destination,
                          ObjectPlan* plan, NotedWarnings noted);

/// Stops at the first failure until the workloads exist, so that no pod starts without its data or
/// its policies. It adds the refusals of single objects, and all later failures, to `errors`.
Task<Result<>> execute_plan(Context* context, kube::Client client, ObjectPlan* plan,
                            ObjectSource* source, std::vector<std::string>* errors);

}  // namespace tripod::operations::objects
