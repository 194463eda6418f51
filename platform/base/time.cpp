#include "platform/base/time.h"

#include <format>

#include "platform/base/text.h"

namespace tripod {
namespace {

/// Reads exactly `digits` decimal digits off the front of `text`.
bool take_number(std::string_view& text, std::size_t digits, int& out) {
  if (text.size() < digits) return false;
  const auto number = to_number<int>(text.substr(0, digits));
  if (!number) return false;
  out = *number;
  text.remove_prefix(digits);
  return true;
}

bool take_char(std::string_view& text, std::string_view any_of) {
  if (text.empty() || any_of.find(text.front()) == std::string_view::npos) return false;
  text.remove_prefix(1);
  return true;
}

/// ".123456789" -> microseconds; absent is zero.
bool take_fraction(std::string_view& text, std::chrono::microseconds& out) {
  if (!take_char(text, ".")) return true;
  long micros = 0;
  long scale = 100000;
  std::size_t digits = 0;
  for (; digits < text.size() && text[digits] >= '0' && text[digits] <= '9';
       ++digits, scale /= 10) {
    micros += (text[digits] - '0') * scale;
  }
  text.remove_prefix(digits);
  out = std::chrono::microseconds(micros);
  return digits > 0;
}

bool take_offset(std::string_view& text, std::chrono::minutes& out) {
  if (take_char(text, "Zz")) return true;
  int sign = !text.empty() && text.front() == '-' ? -1 : 1;
  int hours = 0;
  int minutes = 0;
  if (!take_char(text, "+-") || !take_number(text, 2, hours) || !take_char(text, ":") ||
      !take_number(text, 2, minutes)) {
    return false;
  }
  out = std::chrono::minutes(sign * (hours * 60 + minutes));
  return true;
}

/// With zeros in front where it has fewer `digits`.
void append_number(std::string& out, std::int64_t number, std::size_t digits, char behind) {
  if (number < 0) out += '-';
  const std::string text = std::to_string(number < 0 ? -number : number);
  out.append(digits - std::min(digits, text.size()), '0').append(text) += behind;
}

/// Down to the second. std::format can do this, with 60 kB of code and ten times the instructions.
std::string date_and_time(WallTime time, char behind) {
  const auto midnight = std::chrono::floor<std::chrono::days>(time);
  const std::chrono::year_month_day date(midnight);
  const std::int64_t second = std::chrono::floor<std::chrono::seconds>(time - midnight).count();
  std::string text;
  append_number(text, static_cast<int>(date.year()), 4, '-');
  append_number(text, static_cast<unsigned>(date.month()), 2, '-');
  append_number(text, static_cast<unsigned>(date.day()), 2, 'T');
  append_number(text, second / 3600, 2, ':');
  append_number(text, second / 60 % 60, 2, ':');
  append_number(text, second % 60, 2, behind);
  return text;
}

}  // namespace

std::string to_rfc3339(WallTime time) {
  return date_and_time(time, 'Z');
}

std::string to_rfc3339_micro(WallTime time) {
  std::string text = date_and_time(time, '.');
  append_number(text, (time - std::chrono::floor<std::chrono::seconds>(time)).count(), 6, 'Z');
  return text;
}

Result<WallTime> parse_rfc3339(std::string_view text) {
  std::string_view rest = text;
  int year = 0, month = 0, day = 0, hour = 0, minute = 0, second = 0;
  std::chrono::microseconds fraction{0};
  std::chrono::minutes offset{0};
  bool shape = take_number(rest, 4, year) && take_char(rest, "-") && take_number(rest, 2, month) &&
               take_char(rest, "-") && take_number(rest, 2, day) && take_char(rest, "Tt") &&
               take_number(rest, 2, hour) && take_char(rest, ":") && take_number(rest, 2, minute) &&
               take_char(rest, ":") && take_number(rest, 2, second) &&
               take_fraction(rest, fraction) && take_offset(rest, offset) && rest.empty();
  std::chrono::year_month_day date{std::chrono::year(year),
                                   std::chrono::month(static_cast<unsigned>(month)),
                                   std::chrono::day(static_cast<unsigned>(day))};
  if (!shape || !date.ok() || hour > 23 || minute > 59 || second > 60) {
    return fail(
        ErrorCode::invalid,
        std::format("\"{}\" is not a time; expected RFC 3339, for example 2006-01-02T15:04:05Z",
                    text));
  }
  return WallTime(std::chrono::sys_days(date)) + std::chrono::hours(hour) +
         std::chrono::minutes(minute) + std::chrono::seconds(second) + fraction - offset;
}

}  // namespace tripod
