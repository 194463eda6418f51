#include "firmware/apps/model/host_words.h"

#include <algorithm>

#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::apps {
namespace {

constexpr std::size_t scanned_value_bytes_max = 4096;
constexpr std::string_view host_characters = "abcdefghijklmnopqrstuvwxyz0123456789.-_";

/// A database often has the name of the application that uses it: POSTGRES_DB=nextcloud.
bool names_no_host(std::string_view name) {
  constexpr std::string_view endings[] = {
      "user", "username", "password", "passwd",  "pass",   "pwd",    "token",     "key", "secret",
      "type", "driver",   "engine",   "dialect", "schema", "dbname", "namespace", "id",  "crt"};
  constexpr std::string_view named_hosts[] = {"host", "server", "service", "domain", "dns"};
  std::string text = lower(name);
  std::ranges::replace_if(text, [](char c) { return c == '.' || c == '-'; }, '_');
  std::vector<std::string_view> words = split(text, '_');
  std::erase(words, "");
  if (words.empty()) return false;
  const std::string_view last = words.back();
  if (last == "name")
    return words.size() == 1 || !std::ranges::contains(named_hosts, words[words.size() - 2]);
  return std::ranges::contains(endings, last) ||
         (words.size() > 1 && (last == "db" || last == "database"));
}

void append_words(json::Array& words, const json::Array& more) {
  for (const json::Value& word : more) {
    if (!std::ranges::contains(words, word)) words.push_back(word);
  }
}

}  // namespace

json::Array host_words(std::string_view name, std::string_view value) {
  json::Array words;
  if (names_no_host(name) && !value.contains("://")) return words;
  const std::string lowered = lower(value.substr(0, scanned_value_bytes_max));
  const std::string_view text = lowered;
  for (std::size_t begin = text.find_first_of(host_characters); begin != std::string_view::npos;) {
    const std::size_t end = std::min(text.find_first_not_of(host_characters, begin), text.size());
    const std::string_view before = text.substr(0, begin);
    std::string_view word = text.substr(begin, end - begin);
    if (word.ends_with('.')) word.remove_suffix(1);
    const bool is_in_path = before.ends_with('/') && !before.ends_with("//");
    if (!is_in_path && !text.substr(end).starts_with("://") && !word.contains('_') &&
        !word.starts_with('-') && !word.empty())
      append_words(words, json::Array{json::String(word)});
    begin = text.find_first_of(host_characters, end);
  }
  return words;
}

json::Array host_words_of_container(const json::Value& container) {
  json::Array words;
  for (const json::Value& variable : json::items_of(container, "env"))
    append_words(
        words, host_words(json::get_string(variable, "name"), json::get_string(variable, "value")));
  std::string_view flag;
  for (const std::string_view list : {"command", "args"}) {
    for (const json::Value& each : json::items_of(container, list)) {
      std::string_view argument = json::as_string(each);
      const std::size_t equals = argument.find('=');
      if (argument.starts_with('-') && equals != std::string_view::npos) {
        flag = argument.substr(0, equals);
        argument.remove_prefix(equals + 1);
      }
      append_words(words, host_words(flag, argument));
      flag = argument.starts_with('-') ? argument : "";
    }
  }
  return words;
}

}  // namespace tripod::apps
