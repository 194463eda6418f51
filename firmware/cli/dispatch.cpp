#include "firmware/cli/dispatch.h"

#include <algorithm>

#include "firmware/admin/execute.h"
#include "firmware/cli/arguments.h"
#include "firmware/cli/completion.h"
#include "firmware/cli/error_text.h"
#include "firmware/cli/help.h"
#include "firmware/cli/loop_task.h"
#include "firmware/cli/terminal.h"
#include "firmware/management/commit.h"
#include "firmware/management/version.h"
#include "firmware/protocol/requests/apps.h"
#include "firmware/protocol/requests/export.h"
#include "firmware/protocol/requests/import.h"
#include "platform/base/text.h"
#include "platform/boards/system/host_services.h"
#include "platform/ini/edit_distance.h"
#include "platform/linux/signals.h"

namespace tripod::cli {
namespace {

using operations::Output;
using operations::printable;

/// A job of the console must survive the SIGTERM of a reboot as it is, because it is resumed.
std::vector<int> interrupting_signals(std::string_view command) {
  if (command == protocol::RunConsoleJob::command) return {SIGINT};
  return {SIGINT, SIGTERM, SIGHUP};
}

/// As in the releases, on whose exit codes scripts may depend.
bool ends_by_signal(std::string_view command) {
  return command != protocol::Export::command && command != protocol::Import::command;
}

Output report_failure(const CommandRow& row, const Error& error) {
  const AnyRequest request = row.type.make();
  const ErrorDetails details = operations::details_of(error);
  complain(std::format("{}: {}", row.name(), headline(error.message, details, request.fields())));
  put(stderr, advice_lines(details, request.fields()));
  return {.text = "", .json = error_json(error, request.fields()), .exit_code = exit_failure};
}

bool prints_json(const CommandRow& row) {
  return std::ranges::any_of(row.type.make().fields(), is_output_format);
}

/// The exit codes of the releases, on which scripts may depend.
int usage_exit_code(const CommandRow& row, std::span<const std::string> arguments) {
  return prints_json(row) || arguments.empty() ? exit_usage : exit_failure;
}

Result<Output> perform(const CommandRow& row, const protocol::CommandLine& line) {
  AnyRequest request = row.type.make();
  TRY(protocol::read_command_line(line, request.fields()));
  const auto machine = linux_os::Machine::create(LogLevel::error);
  if (const LocalCommand* local = std::get_if<LocalCommand>(&row.run))
    return (*local)(*machine, request);
  return run_operation(*machine, row.type, request.common(), [&](operations::Context* context) {
    return std::get<operations::Operation>(row.run)(context, request);
  });
}

/// For a command whose name also begins those of others.
std::string hint_of_verbs(const CommandRow& parent) {
  std::vector<std::string_view> verbs;
  for (const CommandRow& row : all_commands()) {
    if (row.first_word() == parent.name() && row.name() != parent.name() &&
        !row.type.summary.empty())
      verbs.push_back(row.name().substr(parent.name().size() + 1));
  }
  if (verbs.empty()) return {};
  return std::format("\nA verb must follow \"{}\" directly: {}", parent.name(), join(verbs, ", "));
}

/// `given`: what follows the first word of the command.
int run_row(const CommandRow& row, std::string_view program, std::span<const std::string> given) {
  const auto arguments = given.subspan(split(row.name(), ' ').size() - 1);
  if (const Program* own = std::get_if<Program>(&row.run)) return (*own)(program, arguments);
  const auto parsed = parse_arguments(row.type, arguments);
  if (!parsed) {
    wrong_usage(
        printable(std::format("{}: {}{}", row.name(), parsed.error().message, hint_of_verbs(row))),
        row.name());
    return usage_exit_code(row, given);
  }
  for (const std::string& warning : parsed->warnings) print_warning(warning);
  auto output = perform(row, parsed->line);
  if (!output) output = report_failure(row, output.error());
  if (output->json.is_null()) output->json = json::Object{{"message", trim(output->text)}};
  const bool as_json = prints_json(row) &&
                       std::ranges::contains(parsed->line.flags,
                                             std::pair<std::string, std::string>("output", "json"));
  put(stdout, as_json ? json::serialize(output->json) + "\n" : printable(output->text));
  put(as_json ? stderr : stdout, advice_lines({.remedies = output->remedies}, {}));
  if (ends_by_signal(row.name())) linux_os::raise_interrupting_signal();
  return output->exit_code;
}

/// In release 0.4.0, `tripod apps start` showed the application of that name.
bool names_application(const CommandRow& row, std::span<const std::string> arguments) {
  if (row.first_word() != protocol::ShowApps::command || row.name() == row.first_word() ||
      row.name() == protocol::AcceptRisk::command)
    return false;
  return !parse_arguments(row.type, arguments.subspan(2)) &&
         parse_arguments(protocol::request_type<protocol::ShowApps>(), arguments.subspan(1));
}

int unknown_command(std::string_view word) {
  std::string_view best;
  std::size_t best_distance = std::min<std::size_t>(3, word.size());
  for (const CommandRow& row : all_commands()) {
    const std::size_t distance = ini::edit_distance(word, row.first_word());
    if (row.type.summary.empty() || distance >= best_distance) continue;
    best = row.first_word();
    best_distance = distance;
  }
  return wrong_usage(std::format("unknown command \"{}\"{}", word,
                                 best.empty() ? "" : std::format("; did you mean \"{}\"?", best)));
}

}  // namespace

int dispatch(std::string_view program, std::span<const std::string> arguments) {
  const std::string_view command = arguments[0];
  if (command == "__complete") {
    put(stdout, complete(arguments.subspan(1)));
    return 0;
  }
  if (std::ranges::any_of(arguments.subspan(1),
                          [](const std::string& a) { return a == "--help" || a == "-h"; }))
    return print_help(program, arguments);
  if (command == "--help" || command == "-h") return print_help(program, arguments.subspan(1));
  if (command == "--version") return print_version(program, {});
  if (auto row = find_command(arguments)) {
    if (names_application(*row, arguments)) row = find_command(arguments.first(1));
    return run_row(*row, program, arguments.subspan(1));
  }
  std::vector<std::string_view> verbs;
  int exit_code = exit_usage;
  for (const CommandRow& row : all_commands()) {
    if (row.first_word() != command) continue;
    verbs.push_back(row.name().substr(command.size() + 1));
    exit_code = usage_exit_code(row, arguments.subspan(1));
  }
  if (verbs.empty()) return unknown_command(command);
  std::string expected = join(verbs, ", ");
  if (verbs.size() > 1) expected.replace(expected.rfind(','), 1, " or");
  wrong_usage(std::format("{}: expected {}", command, expected), command);
  return exit_code;
}

Result<Output> run_operation(
    linux_os::Machine& machine, const protocol::RequestType& type,
    const protocol::CommonOptions& options,
    const std::function<operations::Command(operations::Context*)>& start) {
  const Milliseconds timeout = options.timeout.value_or(std::chrono::minutes(5));
  if (timeout < std::chrono::seconds(5) || timeout > std::chrono::hours(1))
    return operations::refuse({.field = "timeout"}, "expected 5s to 1h");
  Terminal terminal(machine, type, interrupting_signals(type.command));
  boards::HostServices host(machine.loop());
  operations::Context context{host,     machine.world(),
                              terminal, std::string(type.command),
                              options,  std::chrono::floor<std::chrono::seconds>(timeout)};
  TRY(context.use_credentials(kube::Kubeconfig()));
  return run_task(machine, terminal.scope(), operations::execute(&context, start(&context)));
}

void print_warning(std::string_view message) {
  put(stderr, std::format("tripod: warning: {}\n", message));
}

int complain(std::string_view message) {
  put(stderr, std::format("tripod: {}\n", message));
  return exit_failure;
}

int wrong_usage(std::string_view message, std::string_view command) {
  const std::string usage = usage_of(command);
  put(stderr, std::format("tripod: {}\n{}", message, usage.empty() ? hint_of_help() : usage));
  return exit_usage;
}

int print_help(std::string_view, std::span<const std::string> arguments) {
  const std::string text = arguments.empty() ? whole_usage() : help_of(arguments);
  if (text.empty()) return unknown_command(arguments[0]);
  put(stdout, text);
  return 0;
}

int print_version(std::string_view, std::span<const std::string>) {
  put(stdout,
      std::format("tripod {} (commit {})\n", management::version, management::source_commit()));
  return 0;
}

int print_completion(std::string_view, std::span<const std::string> arguments) {
  const auto script = completion_script(arguments.empty() ? "" : arguments.back());
  if (!script) return wrong_usage(script.error().message, "completion");
  put(stdout, *script);
  return 0;
}

int print_table(std::string_view, std::span<const std::string>) {
  put(stdout, json::serialize(describe_commands()) + "\n");
  return 0;
}

}  // namespace tripod::cli
