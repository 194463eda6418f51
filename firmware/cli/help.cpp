#include "firmware/cli/help.h"

#include <algorithm>
#include <format>

#include "platform/base/text.h"

namespace tripod::cli {
namespace {

constexpr std::size_t help_columns = 96;
constexpr std::array<std::string_view, 8> topic_titles = {
    "Installing",         "Status and troubleshooting", "Settings",         "Boards and updates",
    "Backup and restore", "Certificates and keys",      "Container images", "Other"};

std::string_view title_of(Topic topic) {
  return topic_titles.at(std::to_underlying(topic));
}

/// "BOARD...", "--tail N", "-f|--follow"
std::string form_of(const RequestField& field) {
  if (field.is_argument())
    return std::format("{}{}", field.placeholder, field.is_list() ? "..." : "");
  std::string form = std::format("--{}", field.name);
  if (field.has(trait::short_form)) form = std::format("-{}|{}", field.name[0], form);
  return field.is_switch() ? form : std::format("{} {}", form, field.placeholder);
}

/// Breaks lines before `separator`, which begins with a blank.
std::string wrapped(std::string rest, std::string_view separator, std::size_t indent) {
  std::string text;
  while (rest.size() > help_columns) {
    const std::size_t cut = rest.rfind(separator, help_columns);
    if (cut == std::string::npos || cut <= indent) break;
    text += rest.substr(0, cut) + "\n";
    rest = std::string(indent - 1, ' ') + rest.substr(cut);
  }
  return text + rest + "\n";
}

/// Its name, its arguments and the flags that it needs.
std::string synopsis_of(const CommandRow& row) {
  const AnyRequest request = row.type.make();
  std::string text(
      trim(std::format("tripod {} {}", row.name(), synopsis_of_arguments(request.fields()))));
  bool has_more = false;
  for (const RequestField& field : request.fields()) {
    if (field.is_argument()) continue;
    if (field.has(trait::replaces_arguments)) text += "|" + form_of(field);
    if (field.is_required()) text += " " + form_of(field);
    has_more = has_more || !field.is_required();
  }
  return has_more ? text + " [FLAGS]" : text;
}

std::string list_entry(const CommandRow& row) {
  return std::format("  {:<17} {}\n", row.name(), row.type.summary);
}

/// The commands that have a second word after this one.
std::string list_subcommands(std::string_view word) {
  std::string text;
  for (const CommandRow& row : all_commands()) {
    if (row.first_word() == word && row.name() != word) text += list_entry(row);
  }
  return text;
}

std::string usage_of_group(std::string_view word) {
  const std::string entries = list_subcommands(word);
  if (entries.empty()) return "";
  return std::format("usage: tripod {0} COMMAND\n\n{1}\n`tripod help {0} COMMAND` explains one.\n",
                     word, entries);
}

std::string field_entry(const RequestField& field) {
  constexpr std::size_t indent = 28;
  const std::string form = "  " + form_of(field);
  const bool fits = form.size() + 2 <= indent;
  return (fits ? "" : form + "\n") +
         wrapped(std::format("{:{}}{}", fits ? form : "", indent, field.help), " ", indent);
}

std::string help_page(const CommandRow& row) {
  const AnyRequest request = row.type.make();
  std::string arguments;
  std::string own;
  std::string common;
  for (const RequestField& field : request.fields()) {
    if (field.has(trait::hidden)) continue;
    std::string& flags = field.has(trait::common) ? common : own;
    (field.is_argument() ? arguments : flags) += field_entry(field);
  }
  std::string text =
      std::format("{}\n{}\n", wrapped("usage: " + synopsis_of(row), " -", 7), row.type.summary);
  const auto add_section = [&](std::string_view title, const std::string& entries) {
    if (!entries.empty()) text += std::format("\n{}:\n{}", title, entries);
  };
  add_section("Arguments", arguments);
  add_section("Flags", own);
  add_section("Common flags", common);
  add_section("Example", std::format("  {}\n", row.type.example));
  add_section("See also", list_subcommands(row.name()));
  return text;
}

}  // namespace

std::string synopsis_of_arguments(const protocol::RequestFields& fields) {
  std::vector<std::string> parts;
  for (const RequestField& field : fields) {
    if (field.is_argument())
      parts.push_back(field.is_required() ? form_of(field) : "[" + form_of(field) + "]");
  }
  return join(parts, " ");
}

std::string whole_usage() {
  std::string text = "usage: tripod COMMAND\n";
  std::optional<Topic> topic;
  for (const CommandRow& row : all_commands()) {
    if (row.is_internal()) continue;
    if (topic != row.topic) text += std::format("\n{}:\n", title_of(row.topic));
    topic = row.topic;
    text += list_entry(row);
  }
  return text + "\n`tripod help COMMAND` explains its arguments and flags, and has an example.\n";
}

std::string help_of(std::span<const std::string> words) {
  CHECK(!words.empty());
  const std::optional<CommandRow> row = find_command(words);
  return row && !row->is_internal() ? help_page(*row) : usage_of_group(words[0]);
}

std::string usage_of(std::string_view command) {
  for (const CommandRow& row : all_commands()) {
    if (row.name() == command && !row.is_internal())
      return std::format("usage: {}\n`tripod help {}` explains it.\n", synopsis_of(row), command);
  }
  return usage_of_group(command);
}

json::Array describe_commands() {
  json::Array commands;
  for (const CommandRow& row : all_commands()) {
    if (row.is_internal()) continue;
    const AnyRequest request = row.type.make();
    json::Array fields;
    for (const RequestField& field : request.fields()) {
      if (!field.has(trait::hidden))
        fields.push_back(json::Array{form_of(field), field.help, field.has(trait::common)});
    }
    commands.push_back(json::Array{title_of(row.topic), row.name(), synopsis_of(row),
                                   row.type.summary, row.type.example, fields});
  }
  return commands;
}

std::string hint_of_help() {
  std::vector<std::string_view> names;
  for (const CommandRow& row : all_commands()) {
    if (!row.is_internal() && !std::ranges::contains(names, row.first_word()))
      names.push_back(row.first_word());
  }
  return std::format("commands: {}; `tripod help COMMAND` shows one, `tripod help` all\n",
                     join(names, ", "));
}

}  // namespace tripod::cli
