#include "firmware/kube/cel/functions/formatting.h"

#include <algorithm>
#include <cmath>
#include <expected>
#include <format>

#include "firmware/kube/names.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"

namespace tripod::kube::cel {

namespace {

using Text = std::expected<std::string, std::string>;

constexpr int decimals_default = 6;
constexpr int decimals_max = 1000;
constexpr std::uint64_t steps_per_element = 16;

/// The kinds that a clause takes, a bit for each.
constexpr std::uint32_t set_of(std::initializer_list<Kind> kinds) {
  std::uint32_t set = 0;
  for (Kind kind : kinds) set |= 1U << static_cast<unsigned>(kind);
  return set;
}
constexpr std::uint32_t whole_numbers = set_of({Kind::integer, Kind::uinteger});
struct Rule {
  std::string_view letters;
  std::uint32_t kinds;
  std::string_view text;
};
constexpr Rule rules[] = {
    {"s",
     whole_numbers | set_of({Kind::null, Kind::boolean, Kind::real, Kind::text, Kind::bytes,
                             Kind::list, Kind::map, Kind::timestamp, Kind::duration, Kind::type}),
     "string clause can only be used on strings, bools, bytes, ints, doubles, maps, lists, types, "
     "durations, and timestamps"},
    {"d", whole_numbers, "decimal clause can only be used on integers"},
    {"o", whole_numbers, "octal clause can only be used on integers"},
    {"b", whole_numbers | set_of({Kind::boolean}),
     "only integers and bools can be formatted as binary"},
    {"xX", whole_numbers | set_of({Kind::text, Kind::bytes}),
     "only integers, byte buffers, and strings can be formatted as hex"},
    {"f", set_of({Kind::real, Kind::text}), "fixed-point clause can only be used on doubles"},
    {"e", set_of({Kind::real, Kind::text}), "scientific clause can only be used on doubles"},
};

std::string refuse(char letter, Kind kind) {
  const auto rule = std::ranges::find_if(
      rules, [letter](const Rule& one) { return one.letters.contains(letter); });
  return std::format("{}, was given {}", rule->text, name_of(kind));
}

Text plain(Run& run, const Value& value);

/// In a list or map, values look as they would in an expression.
Text inner(Run& run, const Value& value) {
  if (!complain('s', value.kind).empty())
    return std::unexpected(std::format("no formatting function for {}", name_of(value.kind)));
  if (value.kind == Kind::real && std::isfinite(value.real))
    return std::format("{:.{}f}", value.real, decimals_default);
  const Text text = plain(run, value);
  if (!text) return text;
  if (value.kind == Kind::text || value.kind == Kind::real) return go_quote(*text);
  if (value.kind == Kind::bytes) return "b" + go_quote(*text);
  if (value.kind == Kind::timestamp) return std::format("timestamp({})", go_quote(*text));
  if (value.kind == Kind::duration) return std::format("duration({})", go_quote(*text));
  return text;
}

Text inner_key(Run& run, const Value& key) {
  const bool is_good = key.kind == Kind::text || key.kind == Kind::boolean ||
                       key.kind == Kind::integer || key.kind == Kind::uinteger;
  if (is_good) return inner(run, key);
  return std::unexpected(
      std::format("no formatting function for map key of type {}", name_of(key.kind)));
}

/// %s
Text plain(Run& run, const Value& value) {
  if (value.kind == Kind::bytes && !is_utf8(value.text())) {
    return std::unexpected(
        "could not convert argument \"invalid UTF-8 in bytes, cannot convert to string\" to "
        "string");
  }
  if (value.kind != Kind::list && value.kind != Kind::map) return to_string(value);
  const bool is_list = value.kind == Kind::list;
  std::vector<std::string> parts;
  for (std::size_t i = 0; i < size_of(value); ++i) {
    if (!run.take_steps(steps_per_element)) break;
    const Entry one = is_list ? Entry{{}, element(run, value, i)} : entry(run, value, i);
    const Text key = is_list ? Text() : inner_key(run, one.key);
    const Text text = inner(run, one.value);
    if (!key || !text) return key ? text : key;
    if (!run.take_bytes(sizeof(std::string) + key->size() + text->size())) break;
    parts.push_back(is_list ? *text : std::format("{}:{}", *key, *text));
  }
  if (!is_list) std::ranges::sort(parts);
  const std::string joined = tripod::join(parts, ", ");
  return is_list ? std::format("[{}]", joined) : std::format("{{{}}}", joined);
}

/// "1.052033×10⁰³", as upstream's library writes it.
std::string with_exponent(double value, int decimals) {
  constexpr std::string_view digits[] = {"⁰", "¹", "²", "³", "⁴", "⁵", "⁶", "⁷", "⁸", "⁹"};
  const std::string text = std::format("{:.{}e}", value, decimals);
  const std::size_t exponent = text.find('e');
  std::string written = text.substr(0, exponent) + "×10";
  for (char c : text.substr(exponent + 1)) {
    if (c == '-') written += "⁻";
    if (c >= '0' && c <= '9') written += digits[c - '0'];
  }
  return written;
}

/// "1,234.50"
std::string with_groups(double value, int decimals) {
  std::string text = std::format("{:.{}f}", value, decimals);
  const std::size_t first = text.starts_with('-') ? 1 : 0;
  for (std::size_t at = std::min(text.find('.'), text.size()); at > first + 3;) {
    at -= 3;
    text.insert(at, ",");
  }
  return text;
}

Text real(const Value& value, const Clause& clause) {
  std::string text = to_string(value);
  const bool is_named =
      value.kind == Kind::text && (text == "NaN" || text == "Infinity" || text == "-Infinity");
  if (value.kind != Kind::real && !is_named)
    return std::unexpected(refuse(clause.letter, value.kind));
  const bool has_exponent = clause.letter == 'e';
  if (is_named || std::isinf(value.real)) {
    if (text != "NaN") text = text.starts_with('-') ? "-∞" : "∞";
  } else if (!std::isnan(value.real)) {
    const double number = value.real == 0 ? 0 : value.real;  // without the sign of a zero
    text = has_exponent ? with_exponent(number, decimals_default)
                        : with_groups(number, clause.decimals);
  }
  // Upstream takes the decimals of %.9e for the width.
  const auto size = static_cast<int>(count_characters(text));
  if (has_exponent && size < clause.decimals)
    text.insert(0, static_cast<std::size_t>(clause.decimals - size), ' ');
  return text;
}

/// %b %o %x %X %d
Text whole(const Value& value, char clause) {
  const bool is_hex = clause == 'x' || clause == 'X';
  if (is_hex && (value.kind == Kind::text || value.kind == Kind::bytes)) {
    std::string text;
    for (char c : value.text())
      text += std::format("{:02x}", static_cast<unsigned>(static_cast<unsigned char>(c)));
    if (clause == 'X') {
      std::ranges::transform(text, text.begin(),
                             [](char c) { return c >= 'a' ? static_cast<char>(c - 32) : c; });
    }
    return text;
  }
  if (clause == 'b' && value.kind == Kind::boolean) return value.boolean ? "1" : "0";
  const bool negative = value.kind == Kind::integer && value.integer < 0;
  const std::uint64_t size = negative ? 0 - value.uinteger : value.uinteger;
  const std::string text = clause == 'b'   ? std::format("{:b}", size)
                           : clause == 'o' ? std::format("{:o}", size)
                           : clause == 'x' ? std::format("{:x}", size)
                           : clause == 'X' ? std::format("{:X}", size)
                                           : std::format("{}", size);
  return negative ? "-" + text : text;
}

Text clause_text(Run& run, const Clause& clause, const Value& value) {
  if (std::string problem = complain(clause.letter, value.kind); !problem.empty())
    return std::unexpected(std::move(problem));
  if (clause.letter == 's') return plain(run, value);
  const bool is_real = clause.letter == 'f' || clause.letter == 'e';
  return is_real ? real(value, clause) : whole(value, clause.letter);
}

}  // namespace

bool skip_to_clause(std::string_view& rest, std::string* plain) {
  while (!rest.empty()) {
    const std::size_t percent = std::min(rest.find('%'), rest.size());
    if (plain) *plain += rest.substr(0, percent);
    rest.remove_prefix(percent);
    const bool is_percent = rest.starts_with("%%");
    if (is_percent && plain) *plain += '%';
    if (!rest.empty() && !is_percent) {
      rest.remove_prefix(1);
      return true;
    }
    rest.remove_prefix(std::min<std::size_t>(2, rest.size()));
  }
  return false;
}

std::expected<Clause, std::string> take_clause(std::string_view& rest) {
  const auto wrong = [](std::string_view why) {
    return std::unexpected(std::format("could not parse formatting clause: {}", why));
  };
  Clause clause{.letter = 's', .decimals = decimals_default};
  if (rest.starts_with('.')) {
    rest.remove_prefix(1);
    const std::size_t digits = rest.find_first_not_of("0123456789");
    if (digits == rest.npos)
      return wrong("error while parsing precision: could not find end of precision specifier");
    const std::string_view number = rest.substr(0, digits);
    const auto decimals = to_number<int>(number);
    if (!decimals) {
      return wrong(
          std::format("error while parsing precision: error while converting precision to "
                      "integer: strconv.Atoi: parsing {}: {}",
                      go_quote(number), number.empty() ? "invalid syntax" : "value out of range"));
    }
    clause.decimals = std::min(*decimals, decimals_max);
    rest.remove_prefix(digits);
  }
  clause.letter = rest[0];
  rest.remove_prefix(1);
  if (std::string_view("sdfebxXo").contains(clause.letter)) return clause;
  return wrong(std::format("unrecognized formatting clause \"{}\"", clause.letter));
}

std::string complain(char letter, Kind kind) {
  const auto rule = std::ranges::find_if(
      rules, [letter](const Rule& one) { return one.letters.contains(letter); });
  const bool is_good = kind == Kind::dyn || (rule->kinds >> static_cast<unsigned>(kind) & 1U) != 0;
  return is_good ? std::string() : refuse(letter, kind);
}

Value format_text(Run& run, std::span<const Value> arguments) {
  std::string_view rest = arguments[0].text();
  std::string formatted;
  std::size_t index = 0;
  while (skip_to_clause(rest, &formatted)) {
    if (index >= size_of(arguments[1]))
      return run.fail(std::format("index {} out of range", index));
    if (rest.empty()) return run.fail("unexpected end of string");
    const auto clause = take_clause(rest);
    if (!clause) return run.fail(clause.error());
    const Text text = clause_text(run, *clause, element(run, arguments[1], index++));
    if (!text) return run.fail("error during formatting: " + text.error());
    if (!run.take_steps(steps_per_element + text->size()) || !run.take_bytes(text->size()))
      return run.no_overload();
    formatted += *text;
  }
  return run.text(formatted);
}

std::string quote_text(std::string_view text) {
  constexpr std::string_view characters = "\a\b\f\n\r\t\v\\\"", names = "abfnrtv\\\"";
  std::string quoted = "\"";
  for (char c : text) {
    const std::size_t known = characters.find(c);
    if (known != characters.npos) quoted += '\\';
    quoted += known != characters.npos ? names[known] : c;
  }
  return quoted + '"';
}

}  // namespace tripod::kube::cel
