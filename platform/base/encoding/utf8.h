#pragma once
// Whether bytes from outside are text, and how many characters it has.

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

namespace tripod {

/// RFC 3629: no overlong forms, no surrogates.
bool is_utf8(std::string_view text);
/// U+FFFD in place of each byte that belongs to no character.
std::string to_utf8(std::string_view text);
void append_utf8(std::string& out, std::uint32_t code_point);

/// The others go on with the character before them.
constexpr bool begins_character(char byte) {
  return (byte & 0xC0) != 0x80;
}
inline std::int64_t count_characters(std::string_view text) {
  return std::ranges::count_if(text, begins_character);
}

}  // namespace tripod
