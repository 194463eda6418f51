#pragma once
// Lookups by name, inline, for code that visits every member of a document.

#include <cstddef>
#include <string_view>

#include "platform/json/json.h"

namespace tripod::json {

/// Most names of one length differ in their first letter, which saves the call of memcmp().
inline bool same_name(std::string_view left, std::string_view right) {
  return left.size() == right.size() && (left.empty() || (left[0] == right[0] && left == right));
}

/// The member of an Object, or null. Unlike find(), it does not notice a pruned member.
template <typename O>
auto* member_of(O& object, std::string_view key) {
  constexpr std::size_t small_max = 18;  // Boost.JSON has no hash table for these either
  if (object.size() > small_max) return object.if_contains(key);
  for (auto& member : object) {
    if (same_name({member.key().data(), member.key().size()}, key)) return &member.value();
  }
  return decltype(object.if_contains(key)){};
}

}  // namespace tripod::json
