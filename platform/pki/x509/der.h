#pragma once
// Reads and writes DER (X.690), for what mbedTLS does not expose or support. Pure.

#include <cstdint>
#include <optional>

#include "platform/base/bytes.h"

namespace tripod::x509::der {

inline constexpr std::uint8_t boolean = 0x01;
inline constexpr std::uint8_t integer = 0x02;
inline constexpr std::uint8_t bit_string = 0x03;
inline constexpr std::uint8_t octet_string = 0x04;
inline constexpr std::uint8_t oid = 0x06;
inline constexpr std::uint8_t sequence = 0x30;
inline constexpr std::uint8_t set = 0x31;
inline constexpr std::uint8_t primitive_field = 0x80;    // plus the field's number
inline constexpr std::uint8_t constructed_field = 0xa0;  // plus the field's number

struct Element {
  std::uint8_t tag = 0;
  BytesView content;
};

/// Borrows its input. A call that fails consumes nothing, so malformed input never gets empty().
class Reader {
 public:
  explicit Reader(BytesView input) : rest_(input) {}

  std::optional<Element> next();
  /// The content of the next element, if that has this tag.
  std::optional<BytesView> take(std::uint8_t tag);
  /// A reader of that content; an empty one if there is no such element.
  Reader enter(std::uint8_t tag) { return Reader(take(tag).value_or("")); }
  bool empty() const { return rest_.empty(); }

 private:
  BytesView rest_;
};

/// The element with this tag and content.
Bytes encode(std::uint8_t tag, BytesView content);

}  // namespace tripod::x509::der
