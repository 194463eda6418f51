#include "platform/base/encoding/byte_order_mark.h"

#include <cstdint>

#include "platform/base/encoding/utf8.h"

namespace tripod {
namespace {

using namespace std::string_view_literals;

/// RFC 2781, section 2.2.
Result<std::string> decode_utf16(BytesView bytes, bool big_endian) {
  if (bytes.size() % 2 != 0) {
    return fail(ErrorCode::invalid, "invalid UTF-16: the text ends in the middle of a character");
  }
  const auto unit_at = [&](std::size_t at) -> std::uint32_t {
    const std::uint32_t first = static_cast<std::uint8_t>(bytes[at]);
    const std::uint32_t second = static_cast<std::uint8_t>(bytes[at + 1]);
    return big_endian ? first << 8U | second : second << 8U | first;
  };
  std::string out;
  for (std::size_t at = 0; at < bytes.size(); at += 2) {
    std::uint32_t code_point = unit_at(at);
    if ((code_point & 0xF800U) == 0xD800U) {
      at += 2;
      const std::uint32_t low = at < bytes.size() ? unit_at(at) : 0;
      if (code_point >= 0xDC00U || (low & 0xFC00U) != 0xDC00U) {
        return fail(ErrorCode::invalid, "invalid UTF-16: unpaired surrogate");
      }
      code_point = 0x10000U + ((code_point & 0x3FFU) << 10U | (low & 0x3FFU));
    }
    append_utf8(out, code_point);
  }
  return out;
}

}  // namespace

Result<std::string> decode_by_byte_order_mark(BytesView bytes) {
  if (bytes.starts_with("\xFF\xFE\0\0"sv) || bytes.starts_with("\0\0\xFE\xFF"sv)) {
    return fail(ErrorCode::invalid, "the text is UTF-32; expected UTF-8 or UTF-16");
  }
  if (bytes.starts_with("\xFF\xFE")) return decode_utf16(bytes.substr(2), false);
  if (bytes.starts_with("\xFE\xFF")) return decode_utf16(bytes.substr(2), true);
  if (bytes.starts_with("\xEF\xBB\xBF")) bytes.remove_prefix(3);
  return std::string(bytes);
}

}  // namespace tripod
