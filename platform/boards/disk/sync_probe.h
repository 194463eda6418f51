#pragma once
// Measures how long a disk takes for the small synced writes of a log. Blocks.

#include <string>
#include <vector>

#include "platform/base/result.h"
#include "platform/base/time.h"

namespace tripod::boards {

/// The time of each write with its sync, in a file without a name. It stops after `time_max`. Fails
/// if the disk returns other data afterwards.
Result<std::vector<Duration>> probe_syncs(const std::string& folder, std::size_t count,
                                          Duration time_max);

}  // namespace tripod::boards
