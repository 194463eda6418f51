#pragma once
// All commands: the catalogue of operations, and those that work on this machine. The parser,
// `tripod help`, shell completion and docs/reference/commands.md come from it.

#include <span>
#include <variant>

#include "firmware/operations/catalog.h"
#include "firmware/operations/operations.h"
#include "platform/linux/machine.h"

namespace tripod::cli {

namespace trait = protocol::trait;
using operations::Topic;
using protocol::AnyRequest;
using protocol::RequestField;

/// Works on this machine's files, runs the loop itself if it needs one, and returns what to print.
using LocalCommand = Result<operations::Output> (*)(linux_os::Machine&, AnyRequest&);
/// Parses its arguments itself, and returns the exit code.
using Program = int (*)(std::string_view program, std::span<const std::string> arguments);

struct CommandRow {
  protocol::RequestType type;
  Topic topic;
  std::variant<operations::Operation, LocalCommand, Program> run;

  std::string_view name() const { return type.command; }
  std::string_view first_word() const { return name().substr(0, name().find(' ')); }
  bool is_internal() const { return type.summary.empty(); }
};

/// In the order of the help.
std::vector<CommandRow> all_commands();
/// The command with the longest name that `words` begin with.
std::optional<CommandRow> find_command(std::span<const std::string> words);

}  // namespace tripod::cli
