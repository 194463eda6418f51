#include "firmware/kube/structural/sources.h"

#include <algorithm>

namespace tripod::kube::structural {

const json::Object& members_of(const json::Value& schema, std::string_view key) {
  static const json::Object none;
  const json::Object* members = json::get_object(schema, key);
  return members ? *members : none;
}

const json::Array& elements_of(const json::Value& schema, std::string_view key) {
  static const json::Array none;
  const json::Array* elements = json::get_array(schema, key);
  return elements ? *elements : none;
}

const json::Value* below(const json::Value* schema, std::string_view key) {
  const json::Value* found = schema ? json::find(*schema, key) : nullptr;
  return found && found->is_object() ? found : nullptr;
}

bool is_set(const json::Value& schema, std::string_view key) {
  const json::Value* found = json::find(schema, key);
  if (!found || found->is_null()) return false;
  if (found->is_bool()) return found->get_bool();
  if (const auto* text = found->if_string()) return !text->empty();
  return true;
}

bool has_short_paths(const json::Value& schema, std::size_t above_bytes) {
  constexpr std::size_t step_bytes = 13;  // ".properties[]"
  if (above_bytes > path_bytes_max) return false;
  const std::size_t bytes = above_bytes + step_bytes;
  for (const auto& [name, member] : members_of(schema, "properties")) {
    if (!has_short_paths(member, bytes + name.size())) return false;
  }
  for (std::string_view key : {"items", "additionalProperties", "not"}) {
    const json::Value* one = below(&schema, key);
    if (one && !has_short_paths(*one, bytes)) return false;
  }
  return std::ranges::all_of(junctors, [&](std::string_view key) {
    return std::ranges::all_of(elements_of(schema, key), [bytes](const json::Value& one) {
      return has_short_paths(one, bytes);
    });
  });
}

bool is_readable(const json::Value& schema) {
  constexpr std::string_view keeps = "x-kubernetes-preserve-unknown-fields";
  bool readable = true;
  each_schema(schema, [&readable, keeps](const json::Value& one) {
    const json::Value* items = json::find(one, "items");
    readable = readable && !is_set(one, "$schema") && (!items || !items->is_array()) &&
               (!json::find(one, keeps) || is_set(one, keeps)) &&
               std::ranges::none_of(unsupported_keys, [&one](std::string_view key) {
                 return json::find(one, key) != nullptr;
               });
  });
  return readable;
}

}  // namespace tripod::kube::structural
