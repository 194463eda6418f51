#pragma once
// The backup of a cluster whose etcd does not run on boards. tripod cannot restore that etcd, but
// it hands out the snapshot.

#include "firmware/backup/backup_file.h"
#include "firmware/protocol/requests/backups.h"

namespace tripod::operations {

bool has_voter(const Site& site);
/// Refuses a restore onto the boards of such a cluster.
Result<> check_has_voter(const protocol::Restore& request, const Site& site);
/// Writes it into the context's home, under a name with the backup's time. Returns its path.
Result<std::string> write_foreign_snapshot(const Context& context, const Backup& backup);
/// The same for a folder that has one for each board, with its settings and keys.
Result<std::string> write_saved_boards(const Context& context, const Backup& backup);

}  // namespace tripod::operations
