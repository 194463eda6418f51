#include "platform/yaml/resolve.h"

#include <cstdlib>
#include <limits>
#include <optional>
#include <string>

#include "platform/base/text.h"

namespace tripod::yaml {

namespace {

constexpr double infinity = std::numeric_limits<double>::infinity();

bool is_digit(char c) {
  return c >= '0' && c <= '9';
}

/// "lower", "Lower" or "LOWER".
bool is_word(std::string_view text, std::string_view lower) {
  if (text.size() != lower.size()) return false;
  const auto upper = [](char c) { return c >= 'a' && c <= 'z' ? static_cast<char>(c - 32) : c; };
  const std::size_t first = lower.find_first_not_of("+-.");  // of ".inf"
  bool small = true;
  bool large = true;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const bool is_first = i == first;
    small = small && (text[i] == lower[i] || (is_first && text[i] == upper(lower[i])));
    large = large && text[i] == upper(lower[i]);
  }
  return small || large;
}

std::optional<json::Value> constant(std::string_view text) {
  if (text.empty() || text == "~" || is_word(text, "null")) return json::Value();
  for (std::string_view yes : {"y", "yes", "true", "on"}) {
    if (is_word(text, yes)) return json::Value(true);
  }
  for (std::string_view no : {"n", "no", "false", "off"}) {
    if (is_word(text, no)) return json::Value(false);
  }
  if (is_word(text, ".nan") || text == ".NaN")
    return json::Value(std::numeric_limits<double>::quiet_NaN());
  if (is_word(text, ".inf") || is_word(text, "+.inf")) return json::Value(infinity);
  if (is_word(text, "-.inf")) return json::Value(-infinity);
  return std::nullopt;
}

/// Go's strconv with base 0: 0x, 0o, 0b, and 0 for octal.
std::optional<json::Value> whole(std::string_view text) {
  const bool negative = text.starts_with('-');
  if (negative || text.starts_with('+')) text.remove_prefix(1);
  int base = 10;
  if (text.size() > 1 && text[0] == '0') {
    const char mark = static_cast<char>(text[1] | 0x20);
    base = mark == 'x' ? 16 : mark == 'b' ? 2 : 8;
    text.remove_prefix(mark == 'x' || mark == 'b' || mark == 'o' ? 2 : 1);
  }
  const auto value = to_number<std::uint64_t>(text, base);
  if (!value) return std::nullopt;
  const std::uint64_t number = *value;
  constexpr std::uint64_t edge = std::uint64_t{1} << 63U;
  if (negative) {
    if (number > edge) return std::nullopt;
    return json::Value(static_cast<std::int64_t>(0 - number));
  }
  if (number < edge) return json::Value(static_cast<std::int64_t>(number));
  return json::Value(number);
}

std::size_t digits_at(std::string_view text, std::size_t at) {
  std::size_t count = 0;
  while (at + count < text.size() && is_digit(text[at + count])) ++count;
  return count;
}

/// [-+]?(.[0-9]+|[0-9]+(.[0-9]*)?)([eE][-+]?[0-9]+)?
bool is_decimal(std::string_view text) {
  std::size_t at = text.starts_with('-') || text.starts_with('+') ? 1 : 0;
  const std::size_t before = digits_at(text, at);
  at += before;
  if (at < text.size() && text[at] == '.') {
    const std::size_t after = digits_at(text, ++at);
    if (before + after == 0) return false;
    at += after;
  } else if (before == 0) {
    return false;
  }
  if (at < text.size() && (text[at] | 0x20) == 'e') {
    ++at;
    if (at < text.size() && (text[at] == '-' || text[at] == '+')) ++at;
    const std::size_t exponent = digits_at(text, at);
    if (exponent == 0) return false;
    at += exponent;
  }
  return at == text.size();
}

}  // namespace

json::Value resolve(std::string_view word) {
  if (auto known = constant(word)) return *known;
  const char first = word[0];
  if (!is_digit(first) && first != '-' && first != '+' && first != '.') return json::Value(word);
  std::string plain(word);
  if (first != '.') std::erase(plain, '_');
  if (auto number = whole(plain)) return *number;
  if (is_decimal(plain)) {
    const double number = std::strtod(plain.c_str(), nullptr);
    if (number - number == 0) return json::Value(number);
  }
  return json::Value(word);
}

}  // namespace tripod::yaml
