#pragma once
// The backup that a restore reads: a file, or one of those in a target.

#include "firmware/operations/backup/targets.h"

namespace tripod::operations {

struct BackupSource {
  std::string label;                   // for messages
  std::string path;                    // of a local file
  std::unique_ptr<FileSink> download;  // removes that file, if it is a copy
};

/// `argument`: a file, a folder, nfs://... or s3://.... Of a target it takes the backup that
/// --backup names, else the newest. `cluster` may be null; else its settings stand in for the flags
/// about S3, and its own backups go first.
Task<Result<BackupSource>> open_source(Context* context, std::string argument,
                                       const Cluster* cluster);

struct StoredBackup {
  std::string name;
  std::string prefix;  // the same for all backups of one cluster
  std::string time;    // RFC 3339
  std::int64_t size_bytes = 0;
  bool is_complete = true;
};

/// The backups among `files`, the newest first. Pure.
std::vector<StoredBackup> find_backups(const std::vector<StoredFile>& files);
/// Without a `name`, the newest with `own_prefix`; if that is empty, all must be of one cluster.
/// Fails where the user has to choose, as between an incomplete one and an older one. Pure.
Result<StoredBackup> choose_backup(const std::vector<StoredBackup>& backups, std::string_view name,
                                   std::string_view own_prefix);

}  // namespace tripod::operations
