#include "platform/pki/pem.h"

#include <mbedtls/oid.h>

#include <format>

#include "platform/base/encoding/base64.h"
#include "platform/base/text.h"
#include "platform/pki/x509/fields.h"
#include "platform/pki/x509/general_name.h"

namespace tripod::pki {
namespace {

namespace der = x509::der;

/// "CERTIFICATE" of "-----BEGIN CERTIFICATE-----".
std::optional<std::string_view> label_after(std::string_view prefix, std::string_view line) {
  constexpr std::string_view dashes = "-----";
  line = line.substr(0, line.find_last_not_of(" \t\r") + 1);
  if (!line.starts_with(prefix) || !line.substr(prefix.size()).ends_with(dashes))
    return std::nullopt;
  return line.substr(prefix.size(), line.size() - prefix.size() - dashes.size());
}

/// RFC 5280, 4.1.2.5.
std::optional<WallTime> take_time(der::Reader& validity) {
  constexpr std::uint8_t utc_time = 0x17;
  constexpr std::uint8_t generalized_time = 0x18;
  std::string digits(validity.take(generalized_time).value_or(""));
  if (const auto two_digit_year = digits.empty() ? validity.take(utc_time) : std::nullopt)
    digits = std::format("{}{}", *two_digit_year < "50" ? 20 : 19, *two_digit_year);
  if (digits.size() != std::string_view("20270105204600Z").size()) return std::nullopt;
  const auto time = parse_rfc3339(std::format(
      "{}-{}-{}T{}:{}:{}", digits.substr(0, 4), digits.substr(4, 2), digits.substr(6, 2),
      digits.substr(8, 2), digits.substr(10, 2), digits.substr(12)));
  return time ? std::optional(*time) : std::nullopt;
}

/// False if the extension is malformed.
bool summarize_extension(der::Reader extension, CertificateSummary& summary) {
  const auto id = extension.take(der::oid);
  extension.take(der::boolean);  // critical
  const auto value = extension.take(der::octet_string);
  if (!id || !value) return false;
  if (*id == MBEDTLS_OID_BASIC_CONSTRAINTS) {
    summary.is_authority =
        der::Reader(*value).enter(der::sequence).take(der::boolean) == BytesView("\xff");
  } else if (*id == MBEDTLS_OID_SUBJECT_ALT_NAME) {
    const auto names = x509::parse_alternative_names(*value);
    if (!names) return false;
    for (const x509::GeneralName& name : *names)
      if (name.kind == x509::GeneralName::Kind::dns) summary.dns_names.push_back(name.value);
  }
  return true;
}

}  // namespace

std::vector<PemBlock> read_pem(std::string_view text) {
  std::vector<PemBlock> blocks;
  std::optional<PemBlock> open;
  std::string base64;
  for (const std::string_view line : split(text, '\n')) {
    if (const auto label = label_after("-----BEGIN ", line)) {
      open = PemBlock{.label = std::string(*label)};
      base64.clear();
    } else if (const auto end = label_after("-----END ", line); end && open) {
      if (auto decoded = from_base64(base64); decoded && *end == open->label) {
        open->der = std::move(*decoded);
        blocks.push_back(std::move(*open));
      }
      open.reset();
    } else if (open && base64.empty() && line.contains(':')) {
      open->has_headers = true;
    } else if (open) {
      for (const char each : line)
        if (each != '\t') base64 += each;
    }
  }
  return blocks;
}

std::string write_pem(std::string_view label, BytesView der) {
  constexpr std::size_t line_chars = 64;
  const std::string base64 = to_base64(der);
  std::string text = std::format("-----BEGIN {}-----\n", label);
  for (std::size_t at = 0; at < base64.size(); at += line_chars)
    text += base64.substr(at, line_chars) + '\n';
  return text + std::format("-----END {}-----\n", label);
}

std::optional<CertificateSummary> summarize_certificate(BytesView encoded) {
  der::Reader whole(encoded);
  der::Reader parts = whole.enter(der::sequence);
  const bool is_signed = parts.take(der::sequence) && parts.take(der::sequence) &&
                         parts.take(der::bit_string) && parts.empty() && whole.empty();
  const x509::Fields fields(encoded);
  der::Reader validity(fields.validity);
  const auto not_before = take_time(validity);
  const auto not_after = take_time(validity);
  if (!is_signed || !fields.is_complete || !not_before || !not_after) return std::nullopt;
  CertificateSummary summary{
      .public_key = der::encode(der::sequence, der::encode(der::sequence, fields.key_algorithm) +
                                                   der::encode(der::bit_string, fields.key)),
      .not_before = *not_before,
      .not_after = *not_after};
  for (der::Reader list(fields.extensions); !list.empty();)
    if (!summarize_extension(list.enter(der::sequence), summary)) return std::nullopt;
  return summary;
}

}  // namespace tripod::pki
