#include "firmware/cli/arguments.h"

#include <algorithm>
#include <format>

#include "platform/base/text.h"

namespace tripod::cli {
namespace {

using operations::refuse;

struct GivenFlag {
  const Flag* flag = nullptr;
  std::optional<std::string_view> value;  // if it is in the same argument
};

/// "--tail=5", "-ojson", "-o=json"
Result<GivenFlag> find_flag(const CommandRow& row, std::string_view argument) {
  std::vector<std::string> names;
  for (const Flag& flag : row.flags) {
    names.push_back(std::format("--{}", flag.name));
    for (const std::string& form : {names.back(), std::string{'-', flag.letter}}) {
      if (!argument.starts_with(form)) continue;
      const std::string_view rest = argument.substr(form.size());
      if (rest.empty()) return GivenFlag{&flag, std::nullopt};
      if (rest.starts_with('=')) return GivenFlag{&flag, rest.substr(1)};
      if (form != names.back() && !flag.value.empty()) return GivenFlag{&flag, rest};
    }
  }
  return refuse("unknown argument \"{}\"; expected {}", argument, join(names, ", "));
}

Result<> check_plain(const CommandRow& row, const std::vector<std::string>& plain) {
  const bool takes_one = row.arguments_min == 1 && row.arguments_max == 1;
  const std::string expected =
      std::format("; expected {}{}", takes_one ? "one " : "", row.arguments);
  if (plain.size() < row.arguments_min) return refuse("too few arguments{}", expected);
  if (plain.size() > row.arguments_max)
    return refuse("unexpected argument \"{}\"{}", plain[row.arguments_max],
                  row.arguments.empty() ? "" : expected);
  for (const std::string& extra : std::span(plain).subspan(row.arguments_min)) {
    if (row.extra == CommandRow::Extra::assignments && !extra.contains('='))
      return refuse("\"{}\": expected SECTION.KEY=VALUE; --with chooses boards", extra);
  }
  return {};
}

}  // namespace

Result<Flags> parse_arguments(const CommandRow& row, std::span<const std::string> arguments) {
  Flags flags;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    if (!arguments[i].starts_with('-') || arguments[i] == "-") {
      flags.add_plain(arguments[i]);
      continue;
    }
    auto [flag, value] = TRY(find_flag(row, arguments[i]));
    if (flag->value.empty()) {
      if (value.value_or("true") == "true") {
        flags.set(flag->name, "true");
      } else if (value != "false") {
        return refuse("--{}: expected true or false", flag->name);
      }
      continue;
    }
    if (!value && i + 1 == arguments.size()) return refuse("--{}: expected a value", flag->name);
    if (!value) value = arguments[++i];
    if (flag->letter == 'o' && value != "json") return refuse("-o {}: expected json", *value);
    flags.set(flag->name, std::string(*value));
  }
  for (const Flag& flag : row.flags) {
    if (flag.shown != Flag::Shown::in_place_of_arguments || !flags.has(flag.name)) continue;
    if (!flags.plain().empty()) return refuse("--{}: expected no {}", flag.name, row.arguments);
    return flags;
  }
  TRY(check_plain(row, flags.plain()));
  return flags;
}

}  // namespace tripod::cli
