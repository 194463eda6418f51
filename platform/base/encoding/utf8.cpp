#include "platform/base/encoding/utf8.h"

namespace tripod {

namespace {

/// The length of the sequence that `lead` begins; 0 if it begins none.
std::size_t sequence_length(std::uint8_t lead) {
  if (lead < 0x80) return 1;
  if (lead < 0xC2) return 0;
  if (lead < 0xE0) return 2;
  if (lead < 0xF0) return 3;
  return lead < 0xF5 ? 4 : 0;
}

}  // namespace

void append_utf8(std::string& out, std::uint32_t code_point) {
  if (code_point < 0x80) {
    out += static_cast<char>(code_point);
    return;
  }
  const unsigned following = code_point < 0x800 ? 1 : code_point < 0x10000 ? 2 : 3;
  const std::uint32_t lead = (0xFF80U >> following) & 0xFFU;
  out += static_cast<char>(lead | code_point >> (6 * following));
  for (unsigned i = following; i > 0; --i) {
    out += static_cast<char>(0x80U | (code_point >> (6 * (i - 1)) & 0x3FU));
  }
}

bool is_utf8(std::string_view text) {
  std::size_t at = 0;
  const auto byte = [&text](std::size_t i) { return static_cast<std::uint8_t>(text[i]); };
  while (at < text.size()) {
    const std::uint8_t lead = byte(at);
    const std::size_t length = sequence_length(lead);
    if (length == 0 || length > text.size() - at) return false;
    for (std::size_t i = 1; i < length; ++i) {
      if ((byte(at + i) & 0xC0U) != 0x80) return false;
    }
    if (lead == 0xE0 && byte(at + 1) < 0xA0) return false;   // overlong
    if (lead == 0xED && byte(at + 1) >= 0xA0) return false;  // surrogate
    if (lead == 0xF0 && byte(at + 1) < 0x90) return false;   // overlong
    if (lead == 0xF4 && byte(at + 1) >= 0x90) return false;  // beyond U+10FFFF
    at += length;
  }
  return true;
}

std::string to_utf8(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    std::size_t size =
        std::max<std::size_t>(sequence_length(static_cast<std::uint8_t>(text[0])), 1);
    const bool good = is_utf8(text.substr(0, size));
    if (!good) size = 1;
    out += good ? text.substr(0, size) : "\uFFFD";
    text.remove_prefix(size);
  }
  return out;
}

}  // namespace tripod
