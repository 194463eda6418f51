#include "firmware/cli/help.h"

#include <algorithm>
#include <format>

#include "platform/base/text.h"

namespace tripod::cli {
namespace {

constexpr std::size_t help_columns = 96;
constexpr std::string_view about_kubeconfig =
    "Without --kubeconfig: the files that KUBECONFIG lists, else admin.conf, else ~/.kube/config.\n"
    "--context NAME chooses a context.\n";

std::string form_of(const Flag& flag) {
  if (flag.letter == 'o') return "-o json";
  std::string form = std::format("--{}", flag.name);
  if (flag.letter != 0) form = std::format("-{}|{}", flag.letter, form);
  return flag.value.empty() ? form : std::format("{} {}", form, flag.value);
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

}  // namespace

std::string synopsis_of(const CommandRow& row) {
  std::vector<std::string> parts;
  if (!row.arguments.empty()) parts.emplace_back(row.arguments);
  for (const Flag& flag : row.flags) {
    if (flag.shown == Flag::Shown::in_place_of_arguments) parts.front() += "|" + form_of(flag);
    if (flag.shown == Flag::Shown::required) parts.push_back(form_of(flag));
    if (flag.shown == Flag::Shown::optional) parts.push_back("[" + form_of(flag) + "]");
  }
  return join(parts, " ");
}

std::string usage_entry(const CommandRow& row) {
  constexpr std::size_t summary_indent = 12;
  if (row.summary.empty()) return "";
  const std::string head = std::format("{} {}", row.name, synopsis_of(row));
  return wrapped(std::format("  {}", trim(head)), " [", 6) +
         wrapped(std::format("{:{}}{}", "", summary_indent, row.summary), " ", summary_indent);
}

std::string whole_usage() {
  std::string text = "usage: tripod COMMAND\n";
  for (const Topic& topic : command_topics()) {
    text += std::format("\n{}:\n", topic.title);
    for (const CommandRow& row : topic.rows) text += usage_entry(row);
  }
  return std::format("{}\n{}", text, about_kubeconfig);
}

std::string usage_of(std::string_view command) {
  std::string entries;
  bool takes_kubeconfig = false;
  for (const CommandRow& row : all_commands()) {
    if (row.first_word() != command) continue;
    entries += usage_entry(row);
    takes_kubeconfig |= std::ranges::contains(row.flags, "kubeconfig", &Flag::name);
  }
  if (entries.empty()) return "";
  return std::format("usage: tripod ...\n{}{}", entries, takes_kubeconfig ? about_kubeconfig : "");
}

std::string hint_of_help() {
  std::vector<std::string_view> names;
  for (const CommandRow& row : all_commands()) {
    if (!row.summary.empty() && !std::ranges::contains(names, row.first_word()))
      names.push_back(row.first_word());
  }
  return std::format("commands: {}; `tripod help COMMAND` shows one, `tripod help` all\n",
                     join(names, ", "));
}

}  // namespace tripod::cli
