#pragma once
// The plan for the restore of one namespace. Making it changes nothing.

#include "firmware/backup/namespaces/claim_plan.h"
#include "firmware/claims/objects/discovery.h"
#include "firmware/claims/objects/readiness.h"

namespace tripod::operations {

struct NamespaceRestore {
  Context* context;
  Cluster* cluster;
  Session session;
  const protocol::Restore* request;
  std::string from;  // the namespace in the backup
  std::string to;
  NamespaceBackup backup;

  objects::ObjectPlan plan = {};          // the Namespace is its first object
  std::vector<PlannedClaim> claims = {};  // they point into it
  // Of the run:
  std::vector<std::string> errors = {};
  objects::WorkloadStates workloads = {};

  kube::Client client() const { return session.client(Retry::until_timeout); }
};

/// Fills in `plan` and `claims`.
Task<Result<>> plan_namespace(NamespaceRestore* restore);

}  // namespace tripod::operations
