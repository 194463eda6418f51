#pragma once
// Runs the row of the table that the arguments name, and prints its result.

#include <functional>

#include "firmware/cli/command_table.h"

namespace tripod::cli {

inline constexpr int exit_failure = 1;
inline constexpr int exit_usage = 2;

int dispatch(std::string_view program, std::span<const std::string> arguments);
/// Runs an operation on the machine's loop, with the terminal as its console.
Result<operations::Output> run_operation(
    linux_os::Machine& machine, const protocol::RequestType& type,
    const protocol::CommonOptions& options,
    const std::function<operations::Command(operations::Context*)>& start);

void print_warning(std::string_view message);
/// Both print on standard error, and return the exit code.
int complain(std::string_view message);
int wrong_usage(std::string_view message, std::string_view command = "");

int print_help(std::string_view program, std::span<const std::string> arguments);
int print_version(std::string_view program, std::span<const std::string> arguments);
int print_completion(std::string_view program, std::span<const std::string> arguments);
/// The table as JSON, for tools/docs.
int print_table(std::string_view program, std::span<const std::string> arguments);

}  // namespace tripod::cli
