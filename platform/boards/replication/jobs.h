#pragma once
// A ReplicaJob as a process: its arguments, and all that it does.

#include <span>

#include "platform/boards/replication/layout.h"
#include "platform/os/replicas.h"

namespace tripod::boards::replication {

std::vector<std::string> to_arguments(const Layout& layout, const os::ReplicaJob& job);
/// Returns the exit code.
int run_job(std::span<const std::string> arguments);
/// Stops all volumes of a server that has ended, whose run folder this is. Blocks.
Result<> stop_all(const std::string& run_folder);

}  // namespace tripod::boards::replication
