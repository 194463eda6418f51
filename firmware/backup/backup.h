#pragma once
// The steps that `tripod backup` and the scheduled job share.

#include "firmware/backup/backup_file.h"
#include "firmware/claims/volumes/volume_api.h"

namespace tripod::operations {

/// It stands for the claims among the missing ones if the volumes could not be listed.
inline constexpr const char* all_volumes_missing = "all volumes";
/// `note` has a line for each of BackupSummary::missing.
bool is_in_missing_note(const std::string& note, const std::string& claim);

struct BackupContents {
  Backup cluster;
  Volumes volumes;
  std::string list_error;  // why the volumes are not known
  std::string passphrase;
};

struct BackupSummary {
  std::int64_t size_bytes = 0;
  std::vector<std::string> saved;    // claims
  std::vector<std::string> missing;  // claims, each with the reason
  std::vector<SavedVolume> volumes = {};

  /// For the record of the file with that name.
  std::vector<protocol::ClaimBackup> claims_in(const std::string& name) const;
};

/// On one line of bounded length; empty without `items`.
std::string first_and_count(const std::vector<std::string>& items);

/// Takes the snapshot of the cluster's state, and lists the volumes.
Task<Result<BackupContents>> gather_contents(Context* context, const Cluster* cluster,
                                             bool with_volumes, std::string passphrase);
/// A volume that cannot be read is no failure, but missing.
Task<Result<BackupSummary>> write_backup(Context* context, const Cluster* cluster,
                                         BackupContents contents, Sink* sink);
/// Tells those of `boards` that answer. Without a time, each takes its own.
Task<void> record_backup(Context* context, std::vector<Board> boards, protocol::BackupRecord made,
                         bool is_scheduled);

}  // namespace tripod::operations
