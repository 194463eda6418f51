#pragma once
// `tripod install`: makes a machine with an operating system of its own one board of a cluster. It
// copies what a card would have to where tripod.service looks for it.

#include <span>
#include <string>
#include <string_view>

#include "platform/linux/machine.h"

namespace tripod::cli {

inline constexpr std::string_view install_usage =
    "  install FOLDER [--root DIR]                     make this machine the board whose FOLDER\n"
    "                                                  `tripod init` made, e.g. home/board-1;\n"
    "                                                  DIR: a mounted system, instead of /\n"
    "  install --unclaimed [--root DIR]                let `tripod adopt` claim this machine\n";

/// What to tell the user. Changes nothing on a machine that is another board.
Result<std::string> install_command(linux_os::Machine& machine,
                                    std::span<const std::string> arguments);

}  // namespace tripod::cli
