#include "platform/regex/class_names.h"

#include <algorithm>
#include <format>

#include "platform/base/text.h"

namespace tripod::regex {

namespace {

struct Alias {
  std::string_view alias, name;
};
/// Unicode's long names of the general categories, and the one script with an inner capital.
constexpr Alias aliases[] = {
    {"other", "C"},
    {"control", "Cc"},
    {"cntrl", "Cc"},
    {"format", "Cf"},
    {"privateuse", "Co"},
    {"surrogate", "Cs"},
    {"letter", "L"},
    {"lowercaseletter", "Ll"},
    {"modifierletter", "Lm"},
    {"otherletter", "Lo"},
    {"titlecaseletter", "Lt"},
    {"uppercaseletter", "Lu"},
    {"mark", "M"},
    {"combiningmark", "M"},
    {"spacingmark", "Mc"},
    {"enclosingmark", "Me"},
    {"nonspacingmark", "Mn"},
    {"number", "N"},
    {"decimalnumber", "Nd"},
    {"digit", "Nd"},
    {"letternumber", "Nl"},
    {"othernumber", "No"},
    {"punctuation", "P"},
    {"punct", "P"},
    {"connectorpunctuation", "Pc"},
    {"dashpunctuation", "Pd"},
    {"closepunctuation", "Pe"},
    {"finalpunctuation", "Pf"},
    {"initialpunctuation", "Pi"},
    {"otherpunctuation", "Po"},
    {"openpunctuation", "Ps"},
    {"symbol", "S"},
    {"currencysymbol", "Sc"},
    {"modifiersymbol", "Sk"},
    {"mathsymbol", "Sm"},
    {"othersymbol", "So"},
    {"separator", "Z"},
    {"lineseparator", "Zl"},
    {"paragraphseparator", "Zp"},
    {"spaceseparator", "Zs"},
    {"signwriting", "SignWriting"},
};

/// "old_italic" -> "Old_Italic"
std::string capitalized(std::string_view name) {
  std::string text = lower(name);
  for (std::size_t i = 0; i < text.size(); ++i) {
    const bool begins_word = i == 0 || text[i - 1] == '_';
    if (begins_word && text[i] >= 'a' && text[i] <= 'z') text[i] = static_cast<char>(text[i] - 32);
  }
  return text;
}

/// What stands for \p{name}, or for \P{name}.
std::string class_of(std::string_view name, bool is_negated, bool in_brackets) {
  if (name.starts_with('^')) {
    name.remove_prefix(1);
    is_negated = !is_negated;
  }
  std::string key = lower(name);
  std::erase_if(key, [](char c) { return c == '_' || c == '-' || c == ' '; });
  if (key == "ascii") {
    const std::string_view posix = is_negated ? "[:^ascii:]" : "[:ascii:]";
    return in_brackets ? std::string(posix) : std::format("[{}]", posix);
  }
  if ((key == "lc" || key == "casedletter") && !(is_negated && in_brackets)) {
    constexpr std::string_view cased = R"(\p{Lu}\p{Ll}\p{Lt})";
    return in_brackets ? std::string(cased) : std::format("[{}{}]", is_negated ? "^" : "", cased);
  }
  const auto* alias = std::ranges::find(aliases, key, &Alias::alias);
  return std::format("\\{}{{{}}}", is_negated ? 'P' : 'p',
                     alias == std::end(aliases) ? capitalized(name) : std::string(alias->name));
}

/// Up to and with `end`, or all.
std::size_t size_through(std::string_view text, std::string_view end) {
  const std::size_t found = text.find(end, 2);
  return found == std::string_view::npos ? text.size() : found + end.size();
}

}  // namespace

std::string with_re2_class_names(std::string_view pattern) {
  constexpr std::size_t name_bytes_max = 40;
  std::string rewritten;
  bool in_brackets = false;
  while (!pattern.empty()) {
    const std::string_view head = pattern.substr(0, name_bytes_max);
    if ((head.starts_with("\\p{") || head.starts_with("\\P{")) && head.contains('}')) {
      const std::size_t end = head.find('}');
      rewritten += class_of(head.substr(3, end - 3), head[1] == 'P', in_brackets);
      pattern.remove_prefix(end + 1);
      continue;
    }
    std::size_t size = head[0] == '\\' ? 2 : 1;
    if (head.starts_with("\\Q")) {
      size = size_through(pattern, "\\E");
    } else if (in_brackets && head.starts_with("[:") && head.contains(":]")) {
      size = size_through(head, ":]");
    } else if (!in_brackets && head[0] == '[') {
      in_brackets = true;
      size = head.starts_with("[^]") ? 3 : head.starts_with("[]") ? 2 : 1;  // a first ] is a member
    } else if (head[0] == ']') {
      in_brackets = false;
    }
    rewritten += pattern.substr(0, size);
    pattern.remove_prefix(std::min(size, pattern.size()));
  }
  return rewritten;
}

}  // namespace tripod::regex
