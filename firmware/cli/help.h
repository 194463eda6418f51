#pragma once
// The text of `tripod help`, from the table of commands. Pure.

#include "firmware/cli/command_table.h"

namespace tripod::cli {

/// Its arguments and flags: "BOARD [--tail N]".
std::string synopsis_of(const CommandRow& row);
std::string usage_entry(const CommandRow& row);
/// All entries, by topic.
std::string whole_usage();
/// The entries that begin with that word; empty for an unknown one.
std::string usage_of(std::string_view command);
/// One line with the names of all commands.
std::string hint_of_help();

}  // namespace tripod::cli
