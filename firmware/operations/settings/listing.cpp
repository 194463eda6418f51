#include "firmware/operations/settings/listing.h"

#include <algorithm>

#include "firmware/management/diagnostics/shared_settings.h"
#include "firmware/operations/settings/examples.h"
#include "platform/async/child_scope.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"
#include "platform/ini/form.h"
#include "platform/ini/redact.h"

namespace tripod::operations {
namespace {

constexpr Duration settings_fetch_timeout = std::chrono::seconds(8);

using TextBySetting = std::map<std::string, std::string>;

struct BoardValues {
  Board board;
  std::optional<TextBySetting> values = {};
};

std::string_view kind_for_page(const ini::Setting& setting) {
  switch (setting.kind) {
    case ini::Kind::text: return "text";
    case ini::Kind::secret: return "secret";
    case ini::Kind::name: return "name";
    case ini::Kind::boolean: return "boolean";
    case ini::Kind::integer: return "integer";
    case ini::Kind::decimal: return "decimal";
    case ini::Kind::duration: return "duration";
    case ini::Kind::address: return "address";
    case ini::Kind::ip: return "ip";
    case ini::Kind::cidr: return "cidr";
    case ini::Kind::addresses: return "addresses";
    case ini::Kind::urls: return "urls";
    case ini::Kind::list: return "list";
    case ini::Kind::path: break;
  }
  return is_file_setting(setting) ? "file" : "path";
}

bool is_secret_setting(const ini::Setting& setting) {
  return setting.kind == ini::Kind::secret || is_file_setting(setting) ||
         ini::full_name(setting) == "node.join-token";
}

/// Drops the markup, the links into the manual, and the sentences about commands.
std::string comment_as_plain_text(std::string_view comment) {
  std::string text;
  while (!comment.empty()) {
    std::string sentence(comment.substr(0, std::min(comment.find(". "), comment.size()) + 1));
    comment.remove_prefix(sentence.size());
    if (const std::size_t link = sentence.find(" (docs/"); link != std::string::npos)
      sentence.erase(link, sentence.find(')', link) + 1 - link);
    if (!sentence.contains("`tripod ")) text += sentence;
  }
  std::erase(text, '`');
  return std::string(trim(text));
}

/// The comment above the first line that shows a key describes it. That line may be commented out.
TextBySetting read_meanings(std::string_view examples) {
  TextBySetting meanings;
  std::string_view section;
  std::string comment;
  for (const std::string_view line : split(examples, '\n')) {
    const std::string_view content = line.substr(line.starts_with("# ") ? 2 : 0);
    const std::string_view key = content.substr(0, content.find(' '));
    if (content.substr(key.size()).starts_with(" =")) {
      meanings.try_emplace(std::format("{}.{}", section, key), comment_as_plain_text(comment));
    } else if (line.starts_with('[')) {
      section = line.substr(1, line.find(']') - 1);
    } else if (line.starts_with('#')) {
      comment += line.substr(1);
      continue;
    }
    comment.clear();
  }
  return meanings;
}

/// The examples leave out the names that keys had while they were experimental.
std::string meaning_of(const ini::Setting& setting, const TextBySetting& meanings) {
  if (const auto found = meanings.find(ini::full_name(setting)); found != meanings.end())
    return found->second;
  constexpr std::string_view former = "experimental-";
  CHECK(setting.key.starts_with(former), setting.key);
  return std::format("The former name of {}.", setting.key.substr(former.size()));
}

json::Object describe_setting(const ini::Setting& setting, const TextBySetting& meanings,
                              const std::vector<BoardValues>& boards) {
  const std::string name = ini::full_name(setting);
  json::Object values;
  for (const BoardValues& each : boards) {
    if (each.values && each.values->contains(name))
      values[each.board.label()] = shown_value(setting, each.values->at(name));
  }
  json::Object shown{
      {"name", name},
      {"kind", kind_for_page(setting)},
      {"default", setting.fallback},
      {"accepts", is_file_setting(setting) ? "a file" : ini::describe_values(setting)},
      {"meaning", meaning_of(setting, meanings)},
      {"secret", is_secret_setting(setting)},
      {"perBoard", !management::is_shared_setting(name)},
      {"workers", protocol::is_shared_with_workers(name)},
      {"values", std::move(values)}};
  if (!setting.accepts.empty()) shown["choices"] = json::write_fields(split(setting.accepts, '|'));
  return shown;
}

Task<void> fetch_values(Context* context, BoardValues* into) {
  if (!into->board.answers()) co_return;
  const auto profile = co_await async::with_timeout(context->world.clock, settings_fetch_timeout,
                                                    fetch_profile(context, into->board));
  if (auto values = profile.and_then(written_values)) into->values = std::move(*values);
}

/// A user without a password is often a token.
std::string without_url_secret(std::string_view value) {
  std::string redacted = ini::redact_passwords(value);
  const std::size_t scheme = value.find("://");
  const std::size_t at = value.rfind('@');
  if (redacted != value || at == std::string_view::npos || scheme > at ||
      value.find('/', scheme + 3) < at)
    return redacted;
  return std::format("{}://***{}", value.substr(0, scheme), value.substr(at));
}

}  // namespace

bool is_file_setting(const ini::Setting& setting) {
  return setting.kind == ini::Kind::path && setting.fallback.empty() &&
         !setting.key.ends_with("-dir") && !setting.key.ends_with("-path");
}

std::string shown_value(const ini::Setting& setting, std::string_view value) {
  if (is_secret_setting(setting)) return "";
  if (const auto flag = ini::parse_boolean(value); flag && setting.kind == ini::Kind::boolean)
    return *flag ? "true" : "false";
  // "fd00::11/64@eth1" has no password.
  if (ini::full_name(setting) == "board.address") return to_utf8(value);
  return to_utf8(without_url_secret(value));
}

Result<std::map<std::string, std::string>> written_values(const Profile& profile) {
  TextBySetting values;
  for (const ini::Entry& entry : TRY(ini::parse(profile.settings, profile.settings_file)))
    values[entry.section + "." + entry.key] = entry.value;
  return values;
}

Task<json::Value> list_settings(Context* context, std::vector<Board> boards) {
  std::vector<BoardValues> asked;
  for (Board& board : boards) {
    if (!board.is_removed) asked.push_back({std::move(board)});
  }
  async::ChildScope scope(co_await async::current_scope());
  for (BoardValues& each : asked) scope.spawn(fetch_values(context, &each));
  co_await scope.join();
  json::Array present;
  json::Array absent;
  for (const BoardValues& each : asked)
    (each.values ? present : absent).emplace_back(each.board.label());
  const TextBySetting meanings = read_meanings(example_settings);
  json::Array keys;
  json::Array settings;
  for (const ini::Setting& setting : node::config_keys()) {
    keys.emplace_back(ini::full_name(setting));
    settings.push_back(describe_setting(setting, meanings, asked));
  }
  co_return json::Object{{"keys", std::move(keys)},
                         {"settings", std::move(settings)},
                         {"boards", std::move(present)},
                         {"absent", std::move(absent)}};
}

}  // namespace tripod::operations
