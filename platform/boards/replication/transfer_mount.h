#pragma once
// The files in a volume's snapshot and in its staged copy. The caller has private mounts, so that
// they end with its process. Calls block.

#include <functional>

#include "platform/boards/replication/layout.h"

namespace tripod::boards::replication {

/// Writes what the mounted volume has only in memory, so that a snapshot after it has that, too.
Result<> flush_file_system(const Layout& layout);

/// For a job whose caller has opened a snapshot: it is dropped, and later taken anew.
Result<> release_snapshot(const Layout& layout);
Result<> retake_snapshot(const Layout& layout);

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

/// Gives the attached copy a second name among the orphans, so that it outlives an import. Returns
/// that path.
Result<std::string> keep_attached_copy(const Layout& layout);
/// Writes the data of such a copy, once it is detached, into the staged one, which has only zeros.
Result<> fill_staged_copy(const Layout& layout, const std::string& kept,
                          const std::function<void(std::uint64_t offset)>& on_progress);

}  // namespace tripod::boards::replication
