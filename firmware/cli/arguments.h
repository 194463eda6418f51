#pragma once
// Parses a command's arguments by its row of the table: --name VALUE, --name=VALUE, switches as
// --name, --name=true or --name=false, short forms, and plain arguments between them. Pure.

#include "firmware/cli/command_table.h"

namespace tripod::cli {

/// Fails on a flag that the row lacks, a missing value, and a wrong number of plain arguments.
Result<Flags> parse_arguments(const CommandRow& row, std::span<const std::string> arguments);

}  // namespace tripod::cli
