#pragma once
// Stores a scheduled backup in a folder, on NFS or on S3.

#include "firmware/operations/backup/sink.h"
#include "firmware/operations/console.h"

namespace tripod::operations {

/// A backup that lacks volumes has a note beside it, under its name with this suffix. The name
/// itself cannot tell, because S3 needs it before the first byte.
inline constexpr const char* missing_note_suffix = ".missing";

Task<Result<std::unique_ptr<BackupStore>>> open_store(os::World world, Console* console,
                                                      node::BackupSection settings,
                                                      NewBackup backup);

/// Which of `names` to remove once `newest` is stored: each backup with `retention` newer ones. For
/// a complete backup, only complete ones count. Others' files are never among them. Pure.
std::vector<std::string> surplus_backups(std::vector<std::string> names, const std::string& prefix,
                                         const std::string& newest, std::size_t retention);

}  // namespace tripod::operations
