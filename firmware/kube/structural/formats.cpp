#include "firmware/kube/structural/formats.h"

#include <algorithm>
#include <string>

#include "firmware/kube/values/syntax.h"
#include "platform/base/check.h"
#include "platform/base/time.h"
#include "platform/regex/regex.h"

namespace tripod::kube::structural {

namespace {

/// A text as a template's argument.
template <std::size_t size>
struct Text {
  char characters[size];
  consteval Text(const char (&text)[size]) { std::ranges::copy(text, characters); }
};

template <Text pattern>
bool matches(std::string_view text) {
  static const auto regex = regex::Regex::parse(pattern.characters);
  CHECK(regex.has_value(), pattern.characters);
  return regex->matches(text);
}

/// Of a book's number.
std::string digits_of(std::string_view text) {
  std::string digits(text);
  std::erase_if(digits, [](char c) { return c == '-' || c == ' ' || (c >= '\t' && c <= '\r'); });
  return digits;
}

int value_of(char digit) {
  return digit == 'X' ? 10 : digit - '0';
}

bool is_isbn10(std::string_view text) {
  const std::string digits = digits_of(text);
  if (!matches<"^[0-9]{9}[0-9X]$">(digits)) return false;
  int sum = 0;
  for (int i = 0; i < 10; ++i) sum += (i + 1) * value_of(digits[static_cast<std::size_t>(i)]);
  return sum % 11 == 0;
}
bool is_isbn13(std::string_view text) {
  const std::string digits = digits_of(text);
  if (!matches<"^[0-9]{13}$">(digits)) return false;
  int sum = 0;
  for (std::size_t i = 0; i < 13; ++i) sum += (i % 2 == 0 ? 1 : 3) * value_of(digits[i]);
  return sum % 10 == 0;
}
bool is_isbn(std::string_view text) {
  return is_isbn10(text) || is_isbn13(text);
}

bool is_credit_card(std::string_view text) {
  std::string digits(text);
  std::erase_if(digits, [](char c) { return c < '0' || c > '9'; });
  // By what their issuers begin with.
  if (!matches<"^(4[0-9]{12}([0-9]{3})?|5[1-5][0-9]{14}|6(011|5[0-9][0-9])[0-9]{12}|3[47][0-9]{13}|"
               "3(0[0-5]|[68][0-9])[0-9]{11}|(2131|1800|35[0-9]{3})[0-9]{11})$">(digits))
    return false;
  int sum = 0;
  for (std::size_t i = 0; i < digits.size(); ++i) {
    const int digit = value_of(digits[digits.size() - 1 - i]) * (i % 2 == 0 ? 1 : 2);
    sum += digit > 9 ? digit - 9 : digit;
  }
  return sum % 10 == 0;
}

bool is_ipv4(std::string_view text) {
  return ip_family(text) != 0 && text.contains('.');
}
bool is_ipv6(std::string_view text) {
  return ip_family(text) == 6;
}
bool is_cidr(std::string_view text) {
  return check_cidr(text).empty();
}
bool is_date(std::string_view text) {
  return text.size() == 10 && parse_rfc3339(std::string(text) + "T00:00:00Z").has_value();
}
bool is_date_time(std::string_view text) {
  return parse_rfc3339(text).has_value();
}
bool is_host_name(std::string_view text) {
  if (text.size() > 255 || !matches<"^([\\p{S}\\p{L}0-9](-?[\\p{S}\\p{L}0-9]*)|"
                                    "([\\p{S}\\p{L}0-9]([-\\p{S}\\p{L}0-9]*[\\p{S}\\p{L}0-9])?\\.)+"
                                    "\\p{L}{2,})$">(text))
    return false;
  // The lengths are not in the pattern: a repeated Unicode class takes megabytes.
  for (; text.size() > 63; text.remove_prefix(text.find('.') + 1)) {
    if (text.find('.') > 63) return false;
  }
  return true;
}
bool is_anything(std::string_view /*text*/) {
  return true;
}
bool is_short_name(std::string_view text) {
  return check_dns1123_label(text).empty();
}
bool is_long_name(std::string_view text) {
  return check_dns1123_subdomain(text).empty();
}

struct Entry {
  std::string_view name;
  Fits fits;
};

constexpr Entry formats[] = {
    {"bsonobjectid", matches<"^[0-9a-fA-F]{24}$">},
    {"byte", matches<"^([A-Za-z0-9+/]{4})*([A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$">},
    {"cidr", is_cidr},
    {"creditcard", is_credit_card},
    {"date", is_date},
    {"datetime", is_date_time},
    // As Go writes it, or in words: "3 days".
    {"duration",
     matches<"^[-+]?(0|(([0-9]+(\\.[0-9]*)?|\\.[0-9]+)(ns|us|µs|ms|s|m|h))+)$|"
             "[0-9]+\\s*(?i:ns|nano[a-z]*|us|µs|micro[a-z]*|ms|milli[a-z]*|s|sec[a-z]*|m|min[a-z]*|"
             "h|hr|hour[a-z]*|d|day[a-z]*|w|wk|week[a-z]*)([^A-Za-z]|$)">},
    {"email", matches<"^([^<>]*<)?[^\\s@<>]+@[^\\s@<>]+>?$">},
    {"hexcolor", matches<"^#?([0-9a-fA-F]{3}|[0-9a-fA-F]{6})$">},
    {"hostname", is_host_name},
    {"ipv4", is_ipv4},
    {"ipv6", is_ipv6},
    {"isbn", is_isbn},
    {"isbn10", is_isbn10},
    {"isbn13", is_isbn13},
    {"k8slongname", is_long_name},
    {"k8sshortname", is_short_name},
    {"mac", matches<"^([0-9a-fA-F]{2}([:-][0-9a-fA-F]{2}){5}(([:-][0-9a-fA-F]{2}){2})?|"
                    "[0-9a-fA-F]{4}(\\.[0-9a-fA-F]{4}){2,3})$">},
    {"password", is_anything},
    {"rgbcolor", matches<"^rgb\\(\\s*(0|[1-9]\\d?|1\\d\\d|2[0-4]\\d|25[0-5])\\s*"
                         "(,\\s*(0|[1-9]\\d?|1\\d\\d|2[0-4]\\d|25[0-5])\\s*){2}\\)$">},
    {"ssn", matches<"^\\d{3}[- ]?\\d{2}[- ]?\\d{4}$">},
    {"uri", matches<"^(/|[a-zA-Z][-+.a-zA-Z0-9]*:)[^\\s]*$">},
    {"uuid", matches<"(?i)^[0-9a-f]{8}-?([0-9a-f]{4}-?){3}[0-9a-f]{12}$">},
    {"uuid3", matches<"(?i)^[0-9a-f]{8}-?[0-9a-f]{4}-?3[0-9a-f]{3}-?[0-9a-f]{4}-?[0-9a-f]{12}$">},
    {"uuid4",
     matches<"(?i)^[0-9a-f]{8}-?[0-9a-f]{4}-?4[0-9a-f]{3}-?[89ab][0-9a-f]{3}-?[0-9a-f]{12}$">},
    {"uuid5",
     matches<"(?i)^[0-9a-f]{8}-?[0-9a-f]{4}-?5[0-9a-f]{3}-?[89ab][0-9a-f]{3}-?[0-9a-f]{12}$">},
};

}  // namespace

Fits find_format(std::string_view name) {
  std::string plain(name);
  std::erase(plain, '-');
  const auto found = std::ranges::find(formats, plain, &Entry::name);
  return found == std::end(formats) ? nullptr : found->fits;
}

}  // namespace tripod::kube::structural
