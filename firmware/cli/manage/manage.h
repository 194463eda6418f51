#pragma once
// Entry point of the commands that manage boards over the network.

#include <optional>
#include <span>
#include <string>

namespace tripod::cli::manage {

/// Their entries in `tripod help`.
std::string usage();
/// The exit code; nothing if `arguments` are another command.
std::optional<int> run(std::span<const std::string> arguments);

}  // namespace tripod::cli::manage
