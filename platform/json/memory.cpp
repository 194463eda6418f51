#include "platform/json/memory.h"

namespace tripod::json {

std::size_t memory_bytes(const Value& value) {
  constexpr std::size_t block_bytes = 24;        // the overhead of one allocation
  constexpr std::size_t inline_string_max = 14;  // longer strings are allocated
  constexpr std::size_t member_bytes = 16;       // a member without its value and its key's text
  std::size_t bytes = sizeof(Value);
  if (const String* text = value.if_string()) {
    if (text->size() > inline_string_max) bytes += block_bytes + text->size();
  } else if (const Array* array = value.if_array()) {
    bytes += block_bytes;
    for (const Value& element : *array) bytes += memory_bytes(element);
  } else if (const Object* object = value.if_object()) {
    bytes += block_bytes;
    for (const auto& [key, member] : *object)
      bytes += member_bytes + block_bytes + key.size() + memory_bytes(member);
  }
  return bytes;
}

}  // namespace tripod::json
