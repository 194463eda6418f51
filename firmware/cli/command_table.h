#pragma once
// The table of commands. The parser, `tripod help`, shell completion and docs/commands.md all come
// from it.

#include <span>
#include <variant>

#include "firmware/operations/operations.h"

namespace tripod::cli {

using operations::Flags;

struct Flag {
  std::string_view name;
  std::string_view value = {};  // as the help shows it; empty for a switch
  char letter = 0;              // of its short form
  enum class Shown : std::uint8_t {
    optional,
    required,
    never,
    in_place_of_arguments
  } shown = Shown::optional;
};

/// Works on this machine's files, runs the loop itself if it needs one, and returns what to print.
using LocalCommand = Result<std::string> (*)(linux_os::Machine&, const Flags&);
/// Parses its arguments itself, and returns the exit code.
using Program = int (*)(std::string_view program, std::span<const std::string> arguments);

struct CommandRow {
  std::string_view name;
  std::variant<operations::Operation, LocalCommand, Program> run;
  std::string_view summary;  // empty for the commands that only the program itself runs
  std::string_view arguments = {};
  std::size_t arguments_min = 0;
  std::size_t arguments_max = 0;
  std::vector<Flag> flags = {};
  /// What the arguments after the first `arguments_min` are.
  enum class Extra : std::uint8_t { anything, assignments, settings } extra = Extra::anything;

  std::string_view first_word() const { return name.substr(0, name.find(' ')); }
};

struct Topic {
  std::string_view title;
  std::vector<CommandRow> rows;
};

/// In the order of the help.
std::vector<Topic> command_topics();
std::vector<CommandRow> all_commands();

}  // namespace tripod::cli
