#include "firmware/node/components/flags.h"

#include <algorithm>
#include <format>
#include <set>

#include "firmware/node/components/flag_table.h"
#include "firmware/node/config/problems.h"
#include "platform/base/text.h"

namespace tripod::node {
namespace {

constexpr std::array<std::string_view, 4> component_sections = {"etcd", "apiserver",
                                                                "controller-manager", "scheduler"};

/// As Go's strconv.ParseBool, in lower case. Empty if it is neither.
std::string_view as_boolean(std::string_view text) {
  const std::string word = lower(text);
  if (word == "true" || word == "t" || word == "1") return "true";
  return word == "false" || word == "f" || word == "0" ? "false" : "";
}

std::string variable_of(std::string_view flag) {
  std::string name = "ETCD_";
  for (const char c : flag) name += c == '-' ? '_' : static_cast<char>(std::toupper(c));
  return name;
}

class FlagReader {
 public:
  explicit FlagReader(Component component) : component_(component) {}

  void read_arguments(std::span<const std::string> arguments);
  void read_environment(const std::map<std::string, std::string>& environment);
  Result<ComponentFlags> finish() {
    TRY(problems_.result());
    return std::move(flags_);
  }

 private:
  const FlagRow* row_of(std::string_view flag) const;
  /// Null for a flag that sets no key.
  const ini::Setting* setting_of(std::string_view flag) const;
  bool is_switch(std::string_view flag) const;
  void take(const std::string& flag, std::string value, const std::string& origin);
  void set(const ini::Setting& setting, std::string value, const std::string& origin);

  Component component_;
  ComponentFlags flags_;
  std::set<std::string, std::less<>> given_;
  ini::Problems problems_;
};

const FlagRow* FlagReader::row_of(std::string_view flag) const {
  const auto found = std::ranges::find_if(
      flag_rows(), [&](const FlagRow& row) { return row.flag == flag && row.is_of(component_); });
  return found == flag_rows().end() ? nullptr : &*found;
}

const ini::Setting* FlagReader::setting_of(std::string_view flag) const {
  if (const FlagRow* row = row_of(flag))
    return row->use == FlagUse::alias ? find_setting(row->detail) : nullptr;
  return find_setting(
      std::format("{}.{}", component_sections.at(std::to_underlying(component_)), flag));
}

bool FlagReader::is_switch(std::string_view flag) const {
  if (const ini::Setting* setting = setting_of(flag)) return setting->kind == ini::Kind::boolean;
  const FlagRow* row = row_of(flag);
  return row != nullptr && row->is_switch;
}

void FlagReader::read_arguments(std::span<const std::string> arguments) {
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    std::string_view text = arguments[i];
    if (text.size() < 2 || !text.starts_with('-')) {
      problems_.add(std::format("\"{}\": expected a flag", text));
      continue;
    }
    text.remove_prefix(text.starts_with("--") ? 2 : 1);
    std::string flag(text.substr(0, text.find('=')));
    std::ranges::replace(flag, '_', '-');
    const bool has_next = i + 1 < arguments.size() && !arguments[i + 1].starts_with("--");
    if (text.contains('=')) {
      take(flag, std::string(text.substr(text.find('=') + 1)), "--" + flag);
    } else if (is_switch(flag)) {
      const bool has_value = has_next && !as_boolean(arguments[i + 1]).empty();
      take(flag, has_value ? arguments[++i] : "true", "--" + flag);
    } else if (has_next || (row_of(flag) == nullptr && setting_of(flag) == nullptr)) {
      take(flag, has_next ? arguments[++i] : "", "--" + flag);
    } else {
      problems_.add(std::format("--{}: expected a value", flag));
    }
  }
}

void FlagReader::read_environment(const std::map<std::string, std::string>& environment) {
  std::set<std::string_view> known;
  for (const FlagRow& row : flag_rows()) {
    if (row.is_of(component_)) known.insert(row.flag);
  }
  for (const ini::Setting& setting : config_keys()) {
    if (setting.section == "etcd") known.insert(setting.key);
  }
  for (const auto& [variable, value] : environment) {
    if (!variable.starts_with("ETCD_") || value.empty()) continue;
    const auto flag = std::ranges::find(known, variable, variable_of);
    // As upstream, it only warns: Kubernetes sets such variables for a Service named etcd.
    if (flag == known.end()) {
      flags_.warnings.push_back(variable + " has no effect: tripod has no such flag");
      continue;
    }
    if (given_.contains(*flag))
      problems_.add(std::format("{}: --{} is given, too; expected one of them", variable, *flag));
    take(std::string(*flag), value, variable);
  }
}

void FlagReader::take(const std::string& flag, std::string value, const std::string& origin) {
  given_.insert(flag);
  if (is_switch(flag)) {
    if (as_boolean(value).empty())
      return problems_.add(std::format("{}={}: expected true or false", origin, value));
    value = as_boolean(value);
  }
  if (const ini::Setting* setting = setting_of(flag))
    return set(*setting, std::move(value), origin);
  const FlagRow* row = row_of(flag);
  if (row == nullptr)
    return problems_.add(std::format("{}: tripod does not support this flag", origin));
  switch (row->use) {
    case FlagUse::alias: CHECK(false, "an alias names a setting");
    case FlagUse::process: flags_.process_flags[flag] = std::move(value); return;
    case FlagUse::refused:
      return problems_.add(
          std::format("{}: tripod does not support this flag; {}", origin, row->detail));
    case FlagUse::tuning:
      return flags_.warnings.push_back(std::format(
          "{} has no effect: {}", origin,
          row->detail.empty() ? "it tunes a part that tripod does not have" : row->detail));
    case FlagUse::inherent:
      const std::vector<std::string_view> accepted = split(row->detail, '|');
      if (value == row->detail || std::ranges::contains(accepted, value)) return;
      return problems_.add(std::format("{}={}: tripod supports only {}", origin, value,
                                       row->detail.empty() ? "an empty value" : accepted.front()));
  }
}

/// A list that is given again grows, as upstream's do.
void FlagReader::set(const ini::Setting& setting, std::string value, const std::string& origin) {
  ini::Entry* earlier = flags_.find(std::format("{}.{}", setting.section, setting.key));
  if (earlier == nullptr) {
    flags_.entries.push_back(
        {std::string(setting.section), std::string(setting.key), value, {origin, 0}, value, true});
    return;
  }
  if (setting.kind == ini::Kind::list) {
    value = earlier->value + "," + value;
  } else if (earlier->value != value) {
    flags_.warnings.push_back(origin + " is given more than once; only its last value counts");
  }
  earlier->verbatim = earlier->value = std::move(value);
}

}  // namespace

const ini::Entry* ComponentFlags::find(std::string_view name) const {
  const auto found = std::ranges::find_if(
      entries, [&](const ini::Entry& entry) { return entry.section + "." + entry.key == name; });
  return found == entries.end() ? nullptr : &*found;
}

ini::Entry* ComponentFlags::find(std::string_view name) {
  const ini::Entry* found = std::as_const(*this).find(name);
  return found == nullptr ? nullptr : &entries[static_cast<std::size_t>(found - entries.data())];
}

void ComponentFlags::set_default(std::string_view name, std::string value) {
  const ini::Setting* setting = find_setting(name);
  CHECK(setting != nullptr, name);
  if (find(name) != nullptr) return;
  entries.push_back({std::string(setting->section),
                     std::string(setting->key),
                     value,
                     {std::format("the default of --{}", setting->key), 0},
                     value,
                     true});
}

std::string ComponentFlags::process_flag(std::string_view flag, std::string_view fallback) const {
  const auto found = process_flags.find(flag);
  return found == process_flags.end() ? std::string(fallback) : found->second;
}

Result<ComponentFlags> read_component_flags(Component component,
                                            std::span<const std::string> arguments,
                                            const std::map<std::string, std::string>& environment) {
  FlagReader reader(component);
  reader.read_arguments(arguments);
  if (component == Component::etcd) reader.read_environment(environment);
  return reader.finish();
}

}  // namespace tripod::node
