#pragma once
// What is kept on the disk about a volume's copies: its record, the mark of a dropped disk, and
// copies that must not be overwritten. Calls block.

#include "platform/boards/replication/layout.h"
#include "platform/os/replicas.h"

namespace tripod::boards::replication {

/// Fills in `kept` and `dropped_attachment`.
Result<> observe_notes(const Layout& layout, os::ReplicaState& state);
/// See os::Replicas.
Result<> save_record(const Layout& layout, std::string text);
Result<> mark_dropped(const Layout& layout, const std::string& attachment);
/// A hard link, so it needs no space. May be repeated.
Result<> keep_copy(const Layout& layout, std::int64_t copy, const std::string& reason);
Result<> remove_kept_copies(const Layout& layout);

}  // namespace tripod::boards::replication
