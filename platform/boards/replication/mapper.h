#pragma once
// The block devices between a copy's file and DRBD (README.md). Calls block.

#include "platform/boards/replication/layout.h"

namespace tripod::boards::replication {

/// Makes the layers "data" and "meta".
Result<> map_copy(const Layout& layout, std::int64_t copy, std::int64_t bytes);
Result<> extend_mapping(const Layout& layout, std::int64_t bytes);
/// The disk has reported an error, and all I/O waits since.
bool is_queueing(const Layout& layout);
/// Writes that wait for a failed disk end with an error, so that the layers can be removed.
void fail_queued_writes(const Layout& layout);
/// Removes whichever layers there are.
Result<> unmap_copy(const Layout& layout);

/// Makes the layer "snapshot", of the whole file. It becomes unreadable, and the volume goes on,
/// when what is overwritten meanwhile takes a quarter of the disk's free space.
Result<> take_snapshot(const Layout& layout);
Result<> drop_snapshot(const Layout& layout);

}  // namespace tripod::boards::replication
