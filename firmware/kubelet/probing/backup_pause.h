#pragma once
// A backup may freeze containers for a while. The kubelet and the backup's job tell each other by
// the files of platform/boards/backup/snapshot/freezer.h. These are in memory, so the loop thread
// reads them itself.

#include <string>

#include "platform/async/task.h"
#include "platform/base/result.h"

namespace tripod::kubelet {

struct Commons;

inline constexpr std::string_view frozen_record = "/frozen";
inline constexpr std::string_view thawed_record = "/thawed";
inline constexpr std::string_view stopping_marker = "/stopping";

// `id` is a container's. An empty one stands for any container of the node.

/// Returns a mark for was_frozen_since().
Task<Result<std::uint64_t>> wait_until_thawed(const Commons* commons, std::string id);
bool was_frozen_since(const Commons& commons, std::string_view id, std::uint64_t mark);
/// Ends the container's pause, and keeps it out of later ones. It then has all its grace period.
void forbid_freezing(const Commons& commons, std::string_view id);

}  // namespace tripod::kubelet
