#pragma once
// The backup that a restore reads: a file, or one of those in a target.

#include "firmware/operations/backup/restic/repository_backup.h"
#include "firmware/operations/backup/stored_backup.h"
#include "firmware/operations/backup/targets.h"

namespace tripod::operations {

struct RepositorySource {
  Restic restic;
  RepositoryBackup backup;
  RepositoryAccess access;  // by which the boards read the files of claims

  /// A folder on this machine may be a mount or a copy of the repository in a board's settings.
  /// Boards then read that one.
  void prefer_target_of(const Profile& profile);
};

struct BackupSource {
  std::string label;                                  // for messages
  std::string path;                                   // of a local file
  std::unique_ptr<FileSink> download;                 // removes that file, if it is a copy
  std::unique_ptr<RepositorySource> repository = {};  // has the claims then, and the file has none
};

/// `argument`: a file, a folder, or a value of [backup] target. Of a target it takes the backup that
/// --backup names, else the newest. `cluster` may be null; else its settings stand in for an empty
/// `argument` and for the flags about the target, and its own backups go first.
Task<Result<BackupSource>> open_source(Context* context, std::string argument,
                                       const Cluster* cluster);

/// The backups among `files`, the newest first. Pure.
std::vector<StoredBackup> find_backups(const std::vector<StoredFile>& files);

}  // namespace tripod::operations
