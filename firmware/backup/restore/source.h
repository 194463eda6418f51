#pragma once
// The backup that a restore reads: a file, or one of those in a target.

#include "firmware/backup/restic/repository_backup.h"
#include "firmware/backup/stored_backup.h"
#include "firmware/backup/targets/target_access.h"

namespace tripod::operations {

struct RepositorySource {
  Restic restic;
  RepositoryBackup backup;
  RepositoryAccess access;
  std::optional<RepositoryAccess> configured = {};  // the target in the cluster's settings

  void note_settings(const Profile& profile);
  /// How that board reads the files of claims. A card cannot read a folder of this machine, which
  /// may however be a mount of the configured target.
  Result<RepositoryAccess> access_for(const Board& board) const;
};

struct BackupSource {
  std::string label;                                  // for messages
  std::string path;                                   // of a local file
  std::unique_ptr<FileSink> download;                 // removes that file, if it is a copy
  std::unique_ptr<RepositorySource> repository = {};  // has the claims then, and the file has none
  std::vector<StoredBackup> backups = {};             // all of its target, the newest first
  std::string passphrase = {};                        // as passphrase_for() gives it
  std::string target = {};                            // empty for a file

  /// The command that gives a claim the data of this backup, or of the `other` in its target.
  Remedy restore_remedy(const std::string& claim, bool if_lost,
                        const std::string& other = "") const;
};

/// It has either a store or a repository.
struct OpenTarget {
  TargetAccess access;
  std::vector<StoredBackup> backups = {};
  std::unique_ptr<BackupStore> store = {};
  std::optional<Restic> restic = {};
  RepositorySnapshots snapshots = {};
  std::string skipped = {};  // why some snapshots are not among them
};

/// An empty `argument` means the cluster's target. The caller closes the store.
Task<Result<OpenTarget>> open_target(Context* context, std::string argument, const Cluster* cluster,
                                     const protocol::TargetOptions* options);
/// The one that the user has given, else the cluster's. Empty without either.
Result<std::string> passphrase_for(const Context& context, const protocol::TargetOptions& options,
                                   const TargetAccess& access);

/// `argument`: a file, a folder, or a value of [backup] target. Of a target it takes the backup
/// that `backup` names, else the newest. `cluster` may be null; else its settings stand in for an
/// empty `argument` and for `options`, and its own backups go first. With a `claim`, the default is
/// the backup of a repository that has its best snapshot.
Task<Result<BackupSource>> open_source(Context* context, std::string argument,
                                       const Cluster* cluster,
                                       const protocol::TargetOptions* options,
                                       std::optional<std::string> backup,
                                       const Claim* claim = nullptr);
/// The backups in a target, the newest first. The arguments are those of open_source().
Task<Result<std::vector<StoredBackup>>> list_backups(Context* context, std::string argument,
                                                     const Cluster* cluster,
                                                     const protocol::TargetOptions* options);

/// The backups among `files`, the newest first. Pure.
std::vector<StoredBackup> find_backups(const std::vector<StoredFile>& files);

}  // namespace tripod::operations
