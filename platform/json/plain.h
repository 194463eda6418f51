#pragma once
// Inside platform/json: the bytes of a string that need no escape, found many at a time.

#include <array>
#include <bit>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace tripod::json {

/// How many bytes stand as they are, from the first on.
inline std::size_t plain_bytes(std::string_view text) {
  using Block = unsigned char __attribute__((vector_size(16)));
  static_assert(std::endian::native == std::endian::little);
  const auto is_special = [](auto bytes) {
    return (bytes < 0x20) | (bytes == '"') | (bytes == '\\');
  };
  std::size_t at = 0;
  for (; text.size() - at >= sizeof(Block); at += sizeof(Block)) {
    Block block;
    std::memcpy(&block, text.data() + at, sizeof block);
    const auto found = std::bit_cast<std::array<std::uint64_t, 2>>(is_special(block));
    if ((found[0] | found[1]) == 0) {
      // A long one, such as a certificate.
      while (at >= 32 && text.size() - at >= 5 * sizeof(Block)) {
        std::array<Block, 4> next;
        std::memcpy(&next, text.data() + at + sizeof(Block), sizeof next);
        const auto any = std::bit_cast<std::array<std::uint64_t, 2>>(
            is_special(next[0]) | is_special(next[1]) | is_special(next[2]) | is_special(next[3]));
        if ((any[0] | any[1]) != 0) break;
        at += sizeof next;
      }
      continue;
    }
    const int bit = found[0] != 0 ? std::countr_zero(found[0]) : 64 + std::countr_zero(found[1]);
    return at + static_cast<std::size_t>(bit) / 8;
  }
  while (at < text.size() && !is_special(static_cast<unsigned char>(text[at]))) ++at;
  return at;
}

}  // namespace tripod::json
