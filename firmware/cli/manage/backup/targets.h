#pragma once
// Stores a scheduled backup in a folder, on NFS or on S3.

#include "firmware/cli/manage/client/context.h"

namespace tripod::cli::manage {

/// As `prefix` and the time. Then removes the oldest with that prefix beyond [backup] retention.
Task<Result<>> store_backup(os::World world, node::BackupSection settings, std::string prefix,
                            Bytes content);

/// Which of `names` to remove once `newest` is stored. Others' files are never among them. Pure.
std::vector<std::string> surplus_backups(std::vector<std::string> names, const std::string& prefix,
                                         const std::string& newest, std::size_t retention);

}  // namespace tripod::cli::manage
