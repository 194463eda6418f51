#pragma once
// The files in a volume's snapshot and in its staged copy. The caller has private mounts, so that
// they end with its process. Calls block.

#include "platform/boards/replication/layout.h"

namespace tripod::boards::replication {

/// Writes what the mounted volume has only in memory, so that a snapshot after it has that, too.
Result<> flush_file_system(const Layout& layout);

/// Replays the snapshot's journal, which changes nothing in the volume.
///
/// ext4 writes a file's data and its times at different moments. So two snapshots can have the same
/// times for different data, and an incremental backup would skip the file. Therefore each file
/// that has changed lately gets a new ctime in the snapshot.
Result<> mount_snapshot(const Layout& layout, const std::string& point);

/// Makes an empty file system in the staged copy first.
Result<> mount_staged_copy(const Layout& layout, const std::string& point);
/// Fails unless all that was written is in the copy.
Result<> unmount_staged_copy(const std::string& point);

}  // namespace tripod::boards::replication
