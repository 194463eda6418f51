#pragma once
// Finds and opens the backup from which a namespace is restored.

#include "firmware/backup/namespaces/saved_namespace.h"
#include "firmware/backup/restore/source.h"
#include "firmware/kube/volumes/claim_hold.h"
#include "firmware/protocol/requests/backups.h"

namespace tripod::operations {

/// A Namespace has the backup's name here while it is being restored. A claim has the backup's time
/// here until its data are in place, and then in `restored_annotation`.
using kube::restoring_annotation;
inline constexpr std::string_view restored_annotation = "tripod.dev/restored-from";

struct NamespaceBackup {
  BackupSource source;
  std::unique_ptr<BackupReader> reader = {};  // it has read the cluster, and not the volumes
  std::string time = {};
  SavedNamespace saved = {};
};

/// Takes the backup that the request names. Else it takes `begun`, which an interrupted restore has
/// used, or the cluster's newest one that has the namespace intact.
Task<Result<NamespaceBackup>> open_namespace_backup(Context* context, const Cluster* cluster,
                                                    const protocol::Restore* request,
                                                    std::string begun);

}  // namespace tripod::operations
