#include "firmware/cli/error_text.h"

#include "firmware/admin/text.h"
#include "firmware/node/config/config.h"
#include "platform/base/text.h"

namespace tripod::cli {
namespace {

bool has_flag(const protocol::RequestFields& fields, std::string_view name) {
  return !name.empty() && protocol::find_flag(fields, name) != nullptr;
}

/// Whether `field` is a setting that the message names in neither of its two spellings.
bool is_unnamed_setting(std::string_view field, std::string_view message) {
  return std::ranges::any_of(node::config_keys(), [&](const ini::Setting& each) {
    return field == std::format("{}.{}", each.section, each.key) && !message.contains(field) &&
           !message.contains(std::format("[{}] {}", each.section, each.key));
  });
}

}  // namespace

std::string headline(std::string_view message, const ErrorDetails& details,
                     const protocol::RequestFields& fields) {
  std::string text = operations::printable(trim(message));
  if (has_flag(fields, details.field)) return std::format("--{}: {}", details.field, text);
  if (is_unnamed_setting(details.field, text)) return std::format("{}: {}", details.field, text);
  return text;
}

std::string advice_lines(const ErrorDetails& details, const protocol::RequestFields& fields) {
  std::string lines;
  if (has_flag(fields, details.override_flag))
    lines = std::format("  -> --{} goes on anyway\n", details.override_flag);
  for (const health::Remedy& remedy : details.remedies) lines += "  -> " + remedy.text() + "\n";
  return operations::printable(lines);
}

json::Value error_json(const Error& error, const protocol::RequestFields& fields) {
  const ErrorDetails details = operations::details_of(error);
  json::Object shown{{"error", headline(error.message, details, fields)}};
  if (!details.field.empty()) shown["field"] = details.field;
  if (has_flag(fields, details.override_flag)) shown["override"] = details.override_flag;
  if (!details.remedies.empty()) shown["remedies"] = health::to_json(details.remedies);
  return shown;
}

}  // namespace tripod::cli
