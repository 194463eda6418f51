#include "firmware/console/jobs/command_request.h"

#include <algorithm>

#include "firmware/node/config/update_channel.h"
#include "platform/base/text.h"

namespace tripod::console {
namespace {

namespace op = operations;
namespace trait = protocol::trait;
using op::explain;
using op::refuse;
using protocol::RequestField;

constexpr std::size_t assignments_max = 100;
constexpr std::string_view expected_target =
    "expected a backup target, for example restic:nfs://192.168.1.5/export/lab";

bool is_plain_name(std::string_view name) {
  const auto is_plain = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '.' || c == '-' || c == '_';
  };
  return !name.empty() && name.size() <= 128 && name[0] != '.' &&
         std::ranges::all_of(name, is_plain);
}

Result<std::string> line_of(const json::Value& value) {
  std::string text(json::as_string(value));
  if (text.empty() || text.contains('\n') || op::printable(text) != text)
    return refuse("enter one line of text");
  return text;
}

Result<> check_uploaded(const CommandRequest& request, const std::string& name) {
  if (request.files.contains(name)) return {};
  return refuse("choose a file to upload");
}

Result<> add_files(const json::Object& files, CommandRequest& request) {
  if (files.size() > uploads_max)
    return refuse({.field = "files"}, "expected at most {} files", uploads_max);
  for (const auto& [key, id] : files) {
    const std::string name(key);
    if (!is_plain_name(name) || !is_plain_name(json::as_string(id)) || name == request.output_file)
      return refuse({.field = "files"},
                    "a file's name may have only letters, digits, dots, hyphens and underscores");
    request.files[name] = json::as_string(id);
  }
  return {};
}

std::string name_of_argument(const CommandRequest& request, std::size_t index,
                             std::string_view text) {
  const RequestField* field = protocol::find_argument(request.typed.fields(), index);
  CHECK(field != nullptr);
  if (!field->has(trait::assignment) || !text.contains('=')) return std::string(field->placeholder);
  return op::printable(lower(text.substr(0, text.find('='))));
}

Result<> check_argument_count(const CommandRequest& request, std::size_t count) {
  std::size_t count_min = 0;
  std::size_t count_max = 0;
  for (const RequestField& field : request.typed.fields()) {
    if (!field.is_argument() || !field.has(trait::console)) break;
    if (field.is_required()) ++count_min;
    count_max += field.has(trait::assignment) ? assignments_max : 1;
  }
  if (count >= count_min && count <= count_max) return {};
  if (count < count_min)
    return refuse({.field = name_of_argument(request, count, "")}, "this is required");
  return refuse("{}: expected {} to {} arguments", request.line.command, count_min, count_max);
}

Result<> add_argument(const json::Value& value, CommandRequest& request) {
  const std::string text = TRY(line_of(value));
  const RequestField* field =
      protocol::find_argument(request.typed.fields(), request.line.arguments.size());
  CHECK(field != nullptr && field->has(trait::console));
  const std::size_t equals = text.find('=');
  std::string shown = text.substr(0, equals);
  if (field->has(trait::assignment)) {
    const bool is_removal = field->has(trait::allows_removal) && text.ends_with('-');
    // The name is recorded, so no part of a value may pass for it.
    if (!is_plain_name(shown) || (equals == std::string::npos && !is_removal))
      return refuse("a setting needs a name and a value");
    if (equals != std::string::npos && text[equals + 1] == '@')
      TRY(check_uploaded(request, text.substr(equals + 2)));
  } else if (field->has(trait::backup_target) && text.contains("://")) {
    if (equals != std::string::npos || text.starts_with('/') || text.starts_with('.'))
      return refuse("{}", expected_target);
    if (text.contains('@')) shown = "TARGET";
  } else if (field->has(trait::web_url) && text.contains("://")) {
    TRY(node::parse_channel_url(text));
  } else if (field->has(trait::file) && text != ".") {
    if (field->has(trait::backup_target) && !request.files.contains(text))
      return refuse("{}", expected_target);
    TRY(check_uploaded(request, text));
  }
  if (field->has(trait::backup_target | trait::web_url)) {
    for (const auto& [name, id] : request.files) {
      if (text == name || text == ".") request.reusable_files.insert(name);
    }
  }
  request.title += " " + shown;
  request.shown_arguments.push_back(shown);
  request.line.arguments.push_back(text);
  return field->parse(text);
}

Result<> add_flag(const std::string& name, const json::Value& value, CommandRequest& request) {
  const RequestField* field = protocol::find_flag(request.typed.fields(), name);
  if (field == nullptr || !field->has(trait::console))
    return refuse("this operation has no such option");
  const std::string text = TRY(line_of(value));
  const bool is_switch = field->is_switch();
  if (is_switch && text != "true") return refuse("this option takes no value");
  if (field->has(trait::file)) {
    TRY(check_uploaded(request, text));
    request.reusable_files.erase(text);
  }
  const bool is_secret = text.contains('@') || field->has(trait::assignment);
  request.title += " --" + name + (is_switch || is_secret ? "" : " " + text);
  request.shown_flags[name] = is_secret ? "" : text;
  request.line.flags.emplace_back(name, text);
  if (field->has(trait::replaces_arguments)) request.output_file.clear();
  // The error of parse() names the flag.
  if (field->parse(text)) return {};
  const bool is_number = std::holds_alternative<std::optional<std::int64_t>*>(field->pointer);
  return is_number ? refuse("enter a whole number, 0 or more")
                   : refuse("this is none of the possible values");
}

/// Empty if it has none.
std::string_view secret_of(std::string_view argument) {
  const std::size_t equals = argument.find('=');
  const auto is_public = [name = lower(argument.substr(0, equals))](const ini::Setting& each) {
    return each.kind != ini::Kind::secret && name == std::format("{}.{}", each.section, each.key);
  };
  if (equals != std::string_view::npos && std::ranges::none_of(node::config_keys(), is_public))
    return trim(argument.substr(equals + 1));
  const std::size_t slashes = argument.find("//");
  const std::size_t at = argument.rfind('@');
  if (at == std::string_view::npos || slashes > at) return "";
  return argument.substr(slashes + 2, at - slashes - 2);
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

std::string CommandRequest::without_secrets(std::string text) const {
  constexpr std::string_view mask = "***";
  const auto hide = [&](std::string_view secret) {
    if (secret.size() <= mask.size()) return;
    for (auto at = text.find(secret); at != std::string::npos; at = text.find(secret, at))
      text.replace(at, secret.size(), mask);
  };
  for (const std::string& argument : line.arguments) hide(secret_of(argument));
  for (const auto& [name, value] : line.flags) hide(secret_of(value));
  return text;
}

ConsoleUse CommandRequest::use() const {
  const bool is_partial = typed.is<protocol::Restore>() && shown_flags.contains("namespace");
  return is_partial ? ConsoleUse::job : entry->console_use;
}

Result<CommandRequest> parse_command_request(const json::Value& body) {
  TRY(check_shape(body));
  const std::string name = op::text_at(body, "command");
  const op::CatalogEntry* entry = op::find_operation(name);
  if (entry == nullptr || entry->console_use == ConsoleUse::none)
    return refuse("the console has no command \"{}\"", name);
  CommandRequest request{.entry = entry,
                         .typed = entry->type.make(),
                         .line = {.command = name},
                         .output_file = std::string(entry->download),
                         .title = name};
  if (const json::Object* files = json::get_object(body, "files")) TRY(add_files(*files, request));
  const auto arguments = json::items_of(body, "arguments");
  TRY(check_argument_count(request, arguments.size()));
  for (const json::Value& argument : arguments) {
    const std::string field =
        name_of_argument(request, request.line.arguments.size(), json::as_string(argument));
    TRY(explain({.field = field}, add_argument(argument, request)));
  }
  if (const json::Object* flags = json::get_object(body, "flags")) {
    for (const auto& [flag, value] : *flags)
      TRY(explain({.field = op::printable(flag)}, add_flag(std::string(flag), value, request)));
  }
  if (!request.output_file.empty()) {
    const RequestField* last = protocol::find_argument(request.typed.fields(), arguments.size());
    CHECK(last != nullptr, name);
    TRY(last->parse(request.output_file));
    request.line.arguments.push_back(request.output_file);
  }
  return request;
}

}  // namespace tripod::console
