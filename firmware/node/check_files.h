#pragma once
// Checks the files that a board reads when it starts, with the functions that the start uses.

#include "firmware/node/config/config.h"
#include "platform/os/board.h"

namespace tripod::node {

/// Fails with a line for each file that is missing or wrong. Writes nothing and connects to
/// nothing.
Result<> check_files(const Config& config, os::World world);

}  // namespace tripod::node
