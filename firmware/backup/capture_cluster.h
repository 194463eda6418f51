#pragma once
// The part of a backup that describes the cluster: the settings and keys of its control plane's
// boards, and a snapshot of etcd.

#include "firmware/backup/backup_file.h"

namespace tripod::operations {

/// The profiles of the boards that have an API server come first.
Task<Result<Backup>> capture_cluster(Context* context, const Cluster* cluster);

}  // namespace tripod::operations
