#pragma once
// The stores of scheduled backups: a folder, NFS, SMB or S3.

#include "firmware/admin/boards/inventory.h"
#include "firmware/backup/sink.h"
#include "firmware/backup/stores/s3_client.h"

namespace tripod::operations {

/// A backup that lacks volumes has a note beside it, under its name with this suffix. The name
/// itself cannot tell, because S3 needs it before the first byte.
inline constexpr const char* missing_note_suffix = ".missing";

inline Remedy choose_backup_target() {
  return remedy::choose_setting("backup.target", "URL", "set up backups");
}

inline constexpr const char* share_mount_point = "/run/tripod-backup/";
/// Mounts a target on NFS or SMB at `share_mount_point`, for this thread and its children alone.
/// `smb_credentials` is the text of a credentials file, or empty for a guest.
Task<Result<>> mount_share(os::World world, node::BackupTarget target, std::string smb_credentials);

/// With the files that those settings name, from the profile of their board.
S3Access s3_access_of(const node::BackupSection& settings, const Profile& profile);
/// `target`: as [backup] target, but no repository of restic.
Task<Result<std::unique_ptr<BackupStore>>> open_store(Context* context, std::string target,
                                                      S3Access access, std::string smb_credentials);
/// For a store of backup files that holds a repository of restic: its target may lack "restic:".
/// Empty for other stores, and for one that may not be listed.
Task<std::string> warning_of_repository(FileStore* store);
/// Of the names of that cluster's backups.
Task<Result<std::string>> backup_prefix(Context* context, const Cluster* cluster);

/// Which of `names` to remove once `newest` is stored: each backup with `retention` newer ones. For
/// a complete backup, only complete ones count. Others' files are never among them. Pure.
std::vector<std::string> surplus_backups(std::vector<std::string> names, const std::string& prefix,
                                         const std::string& newest, std::size_t retention);

}  // namespace tripod::operations
