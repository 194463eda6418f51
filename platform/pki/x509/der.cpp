#include "platform/pki/x509/der.h"

namespace tripod::x509::der {

std::optional<Element> Reader::next() {
  constexpr std::uint8_t long_tag = 0x1f;
  constexpr std::size_t long_length = 0x80;
  constexpr std::size_t length_bytes_max = 3;
  const auto byte = [this](std::size_t at) { return static_cast<std::uint8_t>(rest_[at]); };
  if (rest_.size() < 2 || (byte(0) & long_tag) == long_tag) return std::nullopt;
  std::size_t header = 2;
  std::size_t length = byte(1);
  if (length >= long_length) {
    const std::size_t count = length - long_length;
    if (count > length_bytes_max || rest_.size() < header + count) return std::nullopt;
    for (length = 0; header < 2 + count; ++header) length = length << 8 | byte(header);
    if (length < long_length || byte(2) == 0) return std::nullopt;  // not the shortest form
  }
  if (rest_.size() - header < length) return std::nullopt;
  const Element element{byte(0), rest_.substr(header, length)};
  rest_.remove_prefix(header + length);
  return element;
}

std::optional<BytesView> Reader::take(std::uint8_t tag) {
  if (!rest_.starts_with(static_cast<char>(tag))) return std::nullopt;
  return next().transform([](const Element& element) { return element.content; });
}

Bytes encode(std::uint8_t tag, BytesView content) {
  constexpr std::size_t long_length = 0x80;
  Bytes length;
  for (std::size_t rest = content.size(); rest > 0 || length.empty(); rest >>= 8)
    length.insert(length.begin(), static_cast<char>(rest));
  if (content.size() >= long_length)
    length.insert(length.begin(), static_cast<char>(long_length + length.size()));
  return static_cast<char>(tag) + length + Bytes(content);
}

}  // namespace tripod::x509::der
