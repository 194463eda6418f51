#pragma once
// The plan for the restore of one namespace. Making it changes nothing.

#include "firmware/backup/namespaces/claim_plan.h"
#include "firmware/claims/objects/discovery.h"

namespace tripod::operations {

struct NamespaceRestore {
  Context* context;
  Cluster* cluster;
  Session session;
  const protocol::Restore* request;
  std::string from;  // the namespace in the backup
  std::string to;
  NamespaceBackup backup;

  std::vector<objects::PlannedObject> objects = {};  // the Namespace is the first
  std::vector<PlannedClaim> claims = {};             // they point into `objects`
  std::vector<std::string> warnings = {};
  std::vector<std::string> obstacles = {};  // with any, nothing may be changed

  kube::Client client() const { return session.client(Retry::until_timeout); }
};

/// Fills in the last four fields.
Task<Result<>> plan_namespace(NamespaceRestore* restore);

}  // namespace tripod::operations
