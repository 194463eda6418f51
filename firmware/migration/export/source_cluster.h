#pragma once
// Reads the cluster that is exported, which may be any Kubernetes. Changes nothing. Loop thread
// only.

#include "firmware/admin/context.h"
#include "firmware/migration/check.h"
#include "firmware/migration/folder/export_index.h"
#include "firmware/protocol/requests/export.h"

namespace tripod::operations::exporting {

struct SourceCluster {
  Session session;
  std::string uid;  // of the namespace kube-system
  std::string version;
};

struct SourceObjects {
  std::vector<json::Value> objects;
  migration::StoragePlan storage;
  std::vector<ExportOmission> left_out;
  std::vector<ExportOmission> unreadable;  // `what` is a value for --skip-kinds
};

/// The session has the server's IP address, because a pod that will stop may be the name server.
Task<Result<SourceCluster>> connect_to_source(Context* context);

Task<Result<SourceObjects>> read_source(const Context* context, Session session,
                                        const protocol::Export* request);

/// As far as the kubelets know it, and answer.
Task<migration::ClaimUsage> read_claim_usage(Session session, const SourceObjects* source);

}  // namespace tripod::operations::exporting
