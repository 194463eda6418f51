#pragma once
// One backup in a repository, as it is read.

#include "firmware/backup/backup_file.h"
#include "firmware/backup/restic/catalog.h"
#include "firmware/backup/restic/claims.h"
#include "firmware/backup/restic/restic.h"

namespace tripod::operations {

/// `skipped` gets restic's words about the snapshots that it could not read, if any.
Task<Result<RepositorySnapshots>> list_snapshots(const Restic* restic, std::string* skipped);

struct RepositoryState {
  boards::Descriptor file;  // in memory
  WallTime time = {};
  RepositoryIndex index = {};
};
/// Checks what restic has printed of a state snapshot.
Result<RepositoryState> parse_repository_state(os::World world, BytesView content);

struct RepositoryBackup {
  std::string name;
  RepositorySnapshots snapshots;
  boards::Descriptor state_file;  // a backup file without volumes, in memory
  RepositoryIndex index;          // a claim whose snapshot is gone or repaired has an error
  std::vector<StoredBackup> siblings = {};  // all backups of its cluster, the newest first

  /// Downloads and checks its state snapshot.
  static Task<Result<RepositoryBackup>> open(Context* context, const Restic* restic,
                                             RepositorySnapshots snapshots, std::string name);
  /// By claim or by the volume's name. Fails unless the backup has its files, or excludes it.
  Result<Claim> find(std::string_view wanted) const;
  /// The name of the backup that has the best snapshot of that claim; empty if none has any.
  std::string best_backup_of(const Claim& claim) const;
  /// Whether it is not of the same moment as the other claims of its pod.
  bool is_apart(const Claim& saved) const;
  /// Why the files that find() has found may not be the wanted ones. Empty if nothing says so.
  std::string caveat(const Claim& saved) const;
  /// Its id; empty for a claim that is excluded.
  std::string snapshot_of(const Claim& saved) const;
  /// Reads all files of all claims. Fails if any is missing.
  Task<Result<>> check_files(Context* context, const Restic* restic) const;
};

}  // namespace tripod::operations
