#pragma once
// `tripod reset`: a board that is no process 1, made new: leaves its cluster when it can, and
// removes what it keeps. (A board that is process 1 has the file factory-reset on its boot
// partition for that.)

#include <span>
#include <string>

#include "platform/linux/machine.h"

namespace tripod::cli {

inline constexpr std::string_view reset_usage =
    "  reset --config FILE [--yes] [--force] [--keep-pki]\n"
    "                                                  remove this stopped board from its "
    "cluster,\n"
    "                                                  and delete its pods and data, but not its\n"
    "                                                  volumes; --force: even if the cluster is\n"
    "                                                  unreachable\n";

/// What to print on success; prints what will go, and asks on standard input unless --yes.
Result<std::string> reset_command(linux_os::Machine& machine,
                                  std::span<const std::string> arguments);

}  // namespace tripod::cli
