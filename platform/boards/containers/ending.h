#pragma once
// Ends containers when no server runs: a board shuts down, or a node is reset. Calls block.

#include <string>
#include <vector>

#include "platform/base/result.h"

namespace tripod::boards {

/// The first process of every container that runs. `folder` is the keeper's (keeper.h).
Result<std::vector<int>> container_processes(const std::string& folder);

/// SIGKILL to these; when they are gone, the keeper is told to end, too.
Result<> kill_containers(const std::string& folder);

}  // namespace tripod::boards
