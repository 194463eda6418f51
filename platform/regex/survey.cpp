#include "platform/regex/survey.h"

#include <algorithm>
#include <format>

#include "platform/base/text.h"

namespace tripod::regex {

namespace {

constexpr std::size_t pattern_bytes_max = std::size_t{32} * 1024;
constexpr std::uint64_t parse_steps_max = 4'000'000;
constexpr std::uint64_t repeat_max = 1000;  // larger counts are syntax errors

constexpr std::uint64_t steps_per_byte = 16;
constexpr std::uint64_t steps_per_branch = 8;
constexpr std::uint64_t steps_per_unicode_class = 10'000;
constexpr std::uint64_t steps_per_wide_character = 1000;  // may end a range that (?i) folds
constexpr std::uint64_t byte_pairs_per_step = 384;        // "[[:[[:" and "((((" are quadratic

/// The largest count of "{2,5}", of which `rest` is what follows the brace.
std::uint64_t repetitions(std::string_view rest) {
  const std::uint64_t low = take_number<std::uint64_t>(rest).value_or(0);
  if (rest.starts_with(',')) rest.remove_prefix(1);
  return std::min(std::max(low, take_number<std::uint64_t>(rest).value_or(0)), repeat_max);
}

/// Whether the escape sequence that begins with `rest` may give a character beyond ASCII.
bool is_wide_escape(std::string_view rest) {
  if (rest.starts_with('x')) return rest.size() > 1 && (rest[1] < '0' || rest[1] > '7');
  return rest[0] >= '2' && rest[0] <= '7';
}

}  // namespace

Result<Survey> survey(std::string_view pattern) {
  if (pattern.size() > pattern_bytes_max) return too_large();
  const std::uint64_t bytes = pattern.size();
  Survey found{.parse_steps = bytes * steps_per_byte + bytes * bytes / byte_pairs_per_step};
  char previous = '\0';
  bool may_fold = false;
  std::uint64_t unicode_classes = 0;
  for (std::string_view rest = pattern; !rest.empty();) {
    const char first = rest[0];
    rest.remove_prefix(1);
    bool is_wide = (first & 0x80) != 0;
    if (first == '{') found.branches += repetitions(rest);
    if (std::string_view("?*+|").contains(first)) ++found.branches;
    if (first == '?' && previous == '(' && rest.substr(0, 1).find_first_of("imsU") == 0)
      may_fold = true;
    if (first == '\\' && !rest.empty()) {
      if (rest[0] == 'C') return syntax_error("invalid escape sequence", "\\C");
      if (rest[0] == 'p' || rest[0] == 'P') ++unicode_classes;
      is_wide = is_wide_escape(rest);
      const std::size_t end = rest[0] == 'Q' ? std::min(rest.find("\\E"), rest.size()) : 1;
      is_wide =
          is_wide || std::ranges::any_of(rest.substr(0, end), [](char c) { return c & 0x80; });
      rest.remove_prefix(end);
    }
    if (is_wide && previous == '-') found.parse_steps += steps_per_wide_character;
    found.suits_latin1 = found.suits_latin1 && !is_wide;
    previous = first;
  }
  found.parse_steps +=
      found.branches * steps_per_branch + unicode_classes * steps_per_unicode_class;
  if (may_fold && unicode_classes > 0) found.suits_latin1 = false;
  if (found.parse_steps > parse_steps_max) return too_large();
  return found;
}

std::unexpected<Error> syntax_error(std::string_view what, std::string_view where) {
  return fail(ErrorCode::invalid, std::format("error parsing regexp: {}: `{}`", what, where));
}

std::unexpected<Error> too_large() {
  return fail(ErrorCode::too_large, "error parsing regexp: expression too large");
}

}  // namespace tripod::regex
