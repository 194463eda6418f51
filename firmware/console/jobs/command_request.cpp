#include "firmware/console/jobs/command_request.h"

#include <algorithm>

#include "platform/base/text.h"

namespace tripod::console {
namespace {

namespace op = operations;
using op::refuse;

/// What a command's arguments are. For `file` and `source`, that is its last possible one.
enum class Arguments : std::uint8_t { words, settings, file, source };

struct OfferedCommand {
  std::string_view name;
  op::Operation operation;
  CommandKind kind;
  std::size_t arguments_min;
  std::size_t arguments_max;
  std::string_view flags = {};
  Arguments arguments = Arguments::words;
  std::string_view output_file = {};
};

constexpr std::string_view switch_flags =
    "all changes dry-run encrypt-secrets force kernel no-drain no-pods no-rollback no-volumes now "
    "previous";
constexpr std::string_view setup_flags =
    "with address virtual-ip gateway nameservers ntp-servers load-balancer-pool";
constexpr std::string_view source_flags =
    "backup passphrase-file s3-endpoint s3-region s3-credentials-file s3-ca-file "
    "rest-credentials-file rest-ca-file";

constexpr std::string_view expected_target =
    "expected a backup target, for example restic:nfs://192.168.1.5/export/lab";

constexpr OfferedCommand offered_commands[] = {
    {"adopt", op::adopt, CommandKind::setup_job, 0, 100,
     "witness workers names encrypt-secrets no-pods", Arguments::settings},
    {"restore", op::restore, CommandKind::setup_job, 1, 1, "no-volumes", Arguments::source},
    {"config get", op::config_get, CommandKind::query, 0, 1, "board"},
    {"disk usage", op::disk_usage, CommandKind::query, 1, 2},
    {"logs", op::logs, CommandKind::query, 1, 1, "kernel previous changes tail"},
    {"backup", op::backup, CommandKind::job, 0, 0, "now passphrase-file no-volumes",
     Arguments::words, "tripod.backup"},
    {"backup list", op::backup_list, CommandKind::job, 0, 0},
    {"board add", op::board_add, CommandKind::job, 0, 0, "role name with address force"},
    {"board remove", op::board_remove, CommandKind::job, 1, 1, "force"},
    {"board replace", op::board_replace, CommandKind::job, 1, 1,
     "role with address no-drain force"},
    {"board reset", op::board_reset, CommandKind::job, 1, 1, "no-drain force"},
    {"certs renew", op::certs_renew, CommandKind::job, 0, 0, "force"},
    {"config apply", op::config_apply, CommandKind::job, 2, 2, "dry-run no-rollback force",
     Arguments::file},
    {"config set", op::config_set, CommandKind::job, 1, 100, "board dry-run no-rollback force",
     Arguments::settings},
    {"disk remove", op::disk_remove, CommandKind::job, 2, 2},
    {"reboot", op::reboot, CommandKind::job, 0, 1, "all no-drain force"},
    {"recover", op::recover, CommandKind::job, 0, 1, "with"},
    {"shutdown", op::shutdown, CommandKind::job, 0, 0, "all"},
    {"support", op::support, CommandKind::job, 0, 0, "", Arguments::words, "tripod-support.tar.gz"},
    {"update", op::update_boards, CommandKind::job, 1, 1, "force", Arguments::file},
    {"volume promote", op::volume_promote, CommandKind::job, 1, 1},
    {"volume repair", op::volume_repair, CommandKind::job, 1, 1, "passphrase-file",
     Arguments::words, "before-repair.backup"},
    {"volume restore", op::volume_restore, CommandKind::job, 1, 2, "from", Arguments::source}};

bool is_listed(std::string_view list, std::string_view word) {
  return !word.empty() && std::ranges::contains(split(list, ' '), word);
}

bool is_file_name(std::string_view name) {
  const auto is_plain = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '.' || c == '-' || c == '_';
  };
  return !name.empty() && name.size() <= 128 && name[0] != '.' &&
         std::ranges::all_of(name, is_plain);
}

Result<std::string> line_of(const json::Value& value, std::string_view what) {
  std::string text(json::as_string(value));
  if (text.empty() || text.contains('\n') || op::printable(text) != text)
    return refuse("{}: expected one line of text", what);
  return text;
}

Result<> check_uploaded(const CommandRequest& request, const std::string& name) {
  if (request.files.contains(name)) return {};
  return refuse("{}: expected a file that was uploaded with this request", name);
}

Result<> add_files(const json::Object& files, CommandRequest& request) {
  if (files.size() > uploads_max) return refuse("expected at most {} files", uploads_max);
  for (const auto& [key, id] : files) {
    const std::string name(key);
    if (!is_file_name(name) || !is_file_name(json::as_string(id)) || name == request.output_file)
      return refuse("{}: expected a file name of letters, digits, '.', '-' and '_'", name);
    request.files[name] = json::as_string(id);
  }
  return {};
}

Result<> add_argument(const OfferedCommand& command, const std::string& text,
                      CommandRequest& request) {
  const bool is_last = request.flags.plain().size() + 1 == command.arguments_max;
  const std::size_t equals = text.find('=');
  std::string shown = text.substr(0, equals);
  if (command.arguments == Arguments::settings) {
    if (equals == std::string::npos && command.kind == CommandKind::setup_job)
      return refuse("\"{}\": expected SECTION.KEY=VALUE", text);
    if (equals != std::string::npos && text[equals + 1] == '@')
      TRY(check_uploaded(request, text.substr(equals + 2)));
  } else if (is_last && command.arguments == Arguments::source && text.contains("://")) {
    // `restore` would take an argument with '=' for a setting, too.
    if (equals != std::string::npos || text.starts_with('/') || text.starts_with('.'))
      return refuse("{}", expected_target);
    if (text.contains('@')) shown = "TARGET";
  } else if (is_last && command.arguments != Arguments::words && text != ".") {
    if (command.arguments == Arguments::source && !request.files.contains(text))
      return refuse("{}", expected_target);
    TRY(check_uploaded(request, text));
  }
  request.title += " " + shown;
  request.flags.add_plain(text);
  return {};
}

Result<> add_flag(const OfferedCommand& command, const std::string& name, const json::Value& value,
                  CommandRequest& request) {
  if (!is_listed(command.flags, name) &&
      !(command.kind == CommandKind::setup_job && is_listed(setup_flags, name)) &&
      !(command.arguments == Arguments::source && is_listed(source_flags, name)))
    return refuse("{} has no flag --{} here", command.name, name);
  const std::string text = TRY(line_of(value, name));
  const bool is_switch = is_listed(switch_flags, name);
  if (is_switch && text != "true") return refuse("--{}: expected true", name);
  if (name.ends_with("-file")) TRY(check_uploaded(request, text));
  request.title += " --" + name + (is_switch || text.contains('@') ? "" : " " + text);
  request.flags.set(name, text);
  return {};
}

Result<> check_shape(const json::Value& body) {
  if (!body.is_object()) return refuse("expected an object");
  for (const auto& [key, value] : body.get_object()) {
    if (key == "command" || (key == "arguments" && value.is_array()) ||
        ((key == "flags" || key == "files") && value.is_object()))
      continue;
    return refuse("expected a command, a list of arguments, and the objects flags and files");
  }
  return {};
}

}  // namespace

Result<CommandRequest> parse_command_request(const json::Value& body) {
  TRY(check_shape(body));
  const std::string name = op::text_at(body, "command");
  const auto* command = std::ranges::find(offered_commands, name, &OfferedCommand::name);
  if (command == std::end(offered_commands))
    return refuse("the console has no command \"{}\"", name);
  CommandRequest request{.operation = command->operation,
                         .kind = command->kind,
                         .name = name,
                         .output_file = std::string(command->output_file),
                         .title = name};
  if (const json::Object* files = json::get_object(body, "files")) TRY(add_files(*files, request));
  const auto arguments = json::items_of(body, "arguments");
  if (arguments.size() < command->arguments_min || arguments.size() > command->arguments_max)
    return refuse("{}: expected {} to {} arguments", name, command->arguments_min,
                  command->arguments_max);
  for (const json::Value& argument : arguments) {
    const std::string text = TRY(line_of(argument, "an argument"));
    TRY(add_argument(*command, text, request));
  }
  if (const json::Object* flags = json::get_object(body, "flags")) {
    for (const auto& [flag, value] : *flags)
      TRY(add_flag(*command, std::string(flag), value, request));
  }
  if (request.flags.on("now")) request.output_file.clear();
  if (!request.output_file.empty()) request.flags.add_plain(request.output_file);
  return request;
}

}  // namespace tripod::console
