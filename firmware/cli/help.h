#pragma once
// The text of `tripod help`. An entry is a line that begins with two blanks, and the lines below it
// that are indented further; descriptions start at column 50. Shell completion and tools/docs read
// this form.

#include <string>
#include <string_view>

namespace tripod::cli {

/// All entries, by topic.
std::string whole_usage();

/// The entries of one command; empty for an unknown one.
std::string usage_of(std::string_view command);

/// One line with the names of all commands.
std::string hint_of_help();

}  // namespace tripod::cli
