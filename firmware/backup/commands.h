#pragma once
// The operations that make, list and read backups.

#include "firmware/admin/boards/inventory.h"
#include "firmware/protocol/requests/backups.h"
#include "firmware/protocol/requests/programs.h"

namespace tripod::operations {

/// Fails unless a backup can be written to a local file of that name.
Result<> check_backup_name(const Context& context, const std::string& file,
                           const std::optional<std::string>& passphrase_file);
/// Writes and checks a backup with that volume alone. It does not count as the last one.
Task<Result<>> back_up_volume(Context* context, const Cluster* cluster, std::string volume,
                              std::string file, std::string passphrase);

Command backup(Context* context, protocol::MakeBackup request);
Command backup_list(Context* context, protocol::ListBackups request);
Command backup_job(Context* context, protocol::RunBackupJob request);
Command restore_namespace(Context* context, protocol::Restore request);

}  // namespace tripod::operations
