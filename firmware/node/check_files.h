#pragma once
// Checks the files that a board reads when it starts, with the functions that the start uses.

#include "firmware/node/config/problems.h"
#include "platform/os/board.h"

namespace tripod::node {

/// Fails with a line for each file that is missing or wrong. Writes nothing and connects to
/// nothing.
Result<> check_files(const Config& config, os::World world);
/// Why that fails.
ini::Problems find_file_problems(const Config& config, os::World world);

}  // namespace tripod::node
