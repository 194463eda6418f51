// Values as text, and back.

#include <algorithm>
#include <charconv>
#include <cmath>
#include <format>

#include "firmware/kube/cel/value.h"
#include "firmware/kube/values/cidr.h"
#include "firmware/kube/values/quantity.h"
#include "firmware/kube/values/semver.h"
#include "platform/base/text.h"
#include "platform/base/time.h"

namespace tripod::kube::cel {

namespace {

constexpr std::int64_t nanoseconds = 1'000'000'000;  // of a second

/// "2026-12-22T16:00:00.5Z", no more decimals than it takes.
std::string timestamp_text(const Value& value) {
  const int offset = value.offset_minutes;
  std::string text = to_rfc3339(WallTime(std::chrono::seconds(value.integer + offset * 60)));
  text.pop_back();
  if (value.size > 0) {
    text += std::format(".{:09}", value.size);
    text.erase(text.find_last_not_of('0') + 1);
  }
  if (offset == 0) return text + "Z";
  const int size = std::abs(offset);
  return text + std::format("{}{:02}:{:02}", offset < 0 ? '-' : '+', size / 60, size % 60);
}

/// As %g of Go with the shortest digits.
std::string real_text(double value) {
  if (std::isnan(value)) return "NaN";
  if (std::isinf(value)) return value > 0 ? "+Inf" : "-Inf";
  constexpr int exponent_min = -4, exponent_max = 5;
  char buffer[400];
  const auto print = [&](std::chars_format format) {
    return std::string_view(buffer,
                            std::to_chars(buffer, buffer + sizeof buffer, value, format).ptr);
  };
  std::string_view text = print(std::chars_format::scientific);
  std::string_view exponent_text = text.substr(text.find('e') + 1);
  exponent_text.remove_prefix(exponent_text.starts_with('+') ? 1 : 0);
  const int exponent = to_number<int>(exponent_text).value_or(0);
  if (exponent >= exponent_min && exponent <= exponent_max) text = print(std::chars_format::fixed);
  return std::string(text);
}

/// Seconds with the decimals that it takes: "90.5s".
std::string duration_text(std::int64_t duration) {
  const double seconds = static_cast<double>(duration / nanoseconds) +
                         static_cast<double>(duration % nanoseconds) / nanoseconds;
  char buffer[64];
  const auto end = std::to_chars(buffer, buffer + sizeof buffer, seconds, std::chars_format::fixed);
  return std::string(buffer, end.ptr) + "s";
}

}  // namespace

std::string_view name_of(Kind kind) {
  static constexpr std::string_view names[] = {
      "!error!",
      "null_type",
      "bool",
      "int",
      "uint",
      "double",
      "string",
      "bytes",
      "list",
      "map",
      "google.protobuf.Timestamp",
      "google.protobuf.Duration",
      "type",
      "optional_type",
      "kubernetes.URL",
      "net.IP",
      "net.CIDR",
      "kubernetes.Quantity",
      "kubernetes.NamedFormat",
      "kubernetes.authorization.Authorizer",
      "kubernetes.authorization.PathCheck",
      "kubernetes.authorization.GroupCheck",
      "kubernetes.authorization.ResourceCheck",
      "kubernetes.authorization.Decision",
      "kubernetes.Semver",
      "dyn",
      "object",
      "variable",
  };
  return names[static_cast<std::size_t>(kind)];
}

std::string to_string(const Value& value) {
  switch (value.kind) {
    case Kind::null: return "null";
    case Kind::boolean: return value.boolean ? "true" : "false";
    case Kind::integer: return std::to_string(value.integer);
    case Kind::uinteger: return std::to_string(value.uinteger);
    case Kind::real: return real_text(value.real);
    case Kind::error:
    case Kind::text:
    case Kind::bytes:
    case Kind::url: return std::string(value.text());
    case Kind::timestamp: return timestamp_text(value);
    case Kind::duration: return duration_text(value.integer);
    case Kind::type: return std::string(name_of(value.type));
    case Kind::ip: return address_text(value.as<Cidr>());
    case Kind::cidr:
      return std::format("{}/{}", address_text(value.as<Cidr>()), value.as<Cidr>().bits);
    case Kind::quantity: return value.as<Quantity>().to_string();
    case Kind::semver:
    case Kind::list:
    case Kind::map:
    case Kind::optional:
    case Kind::format:
    case Kind::authorizer:
    case Kind::path_check:
    case Kind::group_check:
    case Kind::resource_check:
    case Kind::decision:
    case Kind::dyn:
    case Kind::object:
    case Kind::variable: break;
  }
  return std::string(name_of(value.kind));
}

std::optional<std::int64_t> parse_duration(std::string_view text) {
  struct Unit {
    std::string_view name;
    std::int64_t nanoseconds;
  };
  static constexpr Unit units[] = {
      {"ns", 1},         {"us", 1'000},      {"µs", 1'000},           {"μs", 1'000},
      {"ms", 1'000'000}, {"s", nanoseconds}, {"m", 60 * nanoseconds}, {"h", 3600 * nanoseconds}};
  const bool negative = text.starts_with('-');
  if (negative || text.starts_with('+')) text.remove_prefix(1);
  if (text == "0") return 0;
  if (text.empty()) return std::nullopt;
  std::int64_t sum = 0;
  while (!text.empty()) {
    const std::size_t digits = std::min(text.find_first_not_of("0123456789."), text.size());
    const std::string_view number = text.substr(0, digits);
    const std::size_t dot = std::min(number.find('.'), number.size());
    const std::string_view whole = number.substr(0, dot);
    std::string_view decimals = number.substr(std::min(dot + 1, number.size()));
    text.remove_prefix(digits);
    const std::string_view name = text.substr(0, text.find_first_of("0123456789."));
    const auto unit = std::ranges::find(units, name, &Unit::name);
    const auto count =
        whole.empty() ? std::optional<std::int64_t>(0) : to_number<std::int64_t>(whole);
    if (unit == std::end(units) || !count || (whole.empty() && decimals.empty()) ||
        decimals.contains('.'))
      return std::nullopt;
    text.remove_prefix(name.size());
    std::int64_t part = 0;
    if (__builtin_mul_overflow(*count, unit->nanoseconds, &part) ||
        __builtin_add_overflow(sum, part, &sum))
      return std::nullopt;
    std::int64_t scale = unit->nanoseconds;
    for (; !decimals.empty() && scale >= 10; decimals.remove_prefix(1)) {
      const auto digit = static_cast<std::int64_t>(decimals[0] - '0');
      if (__builtin_add_overflow(sum, digit * scale / 10, &sum)) return std::nullopt;
      scale /= 10;
    }
  }
  return negative ? -sum : sum;
}

std::optional<Value> parse_timestamp(std::string_view text) {
  const auto time = tripod::parse_rfc3339(text);
  constexpr std::size_t date_size = 10, seconds_at = 17;
  if (!time || text[date_size] != 'T' || text.back() == 'z' || text.substr(seconds_at, 2) == "60")
    return std::nullopt;
  const auto seconds = std::chrono::floor<std::chrono::seconds>(*time);
  Value value = of_int(seconds.time_since_epoch().count(), Kind::timestamp);
  const std::size_t dot = text.find('.');
  std::uint32_t scale = 100'000'000;
  for (std::size_t at = dot; dot != text.npos && ++at < text.size() && scale > 0; scale /= 10) {
    if (text[at] < '0' || text[at] > '9') break;
    value.size += static_cast<std::uint32_t>(text[at] - '0') * scale;
  }
  if (text.back() == 'Z') return value;
  const std::string_view zone = text.substr(text.size() - std::string_view("+00:00").size());
  const int hours = to_number<int>(zone.substr(1, 2)).value_or(0);
  const int minutes = to_number<int>(zone.substr(4)).value_or(0);
  if (hours > 23 || minutes > 59) return std::nullopt;
  const int offset = hours * 60 + minutes;
  value.offset_minutes = static_cast<std::int16_t>(zone[0] == '-' ? -offset : offset);
  return value;
}

}  // namespace tripod::kube::cel
