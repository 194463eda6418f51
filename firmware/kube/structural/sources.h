#pragma once
// Schemas as people write them (openAPIV3Schema), before anybody found them right.

#include <string_view>

#include "platform/json/json.h"

namespace tripod::kube::structural {

inline constexpr std::string_view junctors[] = {"allOf", "anyOf", "oneOf"};
/// What upstream's own form of schemas has no room for.
inline constexpr std::string_view unsupported_keys[] = {
    "id", "additionalItems", "patternProperties", "definitions", "dependencies", "$ref"};

/// Of an object below; empty when there is none.
const json::Object& members_of(const json::Value& schema, std::string_view key);
/// Of a list below; empty when there is none.
const json::Array& elements_of(const json::Value& schema, std::string_view key);
/// A schema below; null when there is none.
const json::Value* below(const json::Value* schema, std::string_view key);
/// Whether it is there, and no false, null or empty text.
bool is_set(const json::Value& schema, std::string_view key);

/// visit(schema) for it and all below.
template <typename Visit>
void each_schema(const json::Value& schema, const Visit& visit) {
  if (!schema.is_object()) return;
  visit(schema);
  for (const auto& [name, member] : members_of(schema, "properties")) each_schema(member, visit);
  for (std::string_view key : {"items", "additionalProperties", "not"}) {
    if (const json::Value* one = below(&schema, key)) each_schema(*one, visit);
  }
  for (std::string_view key : junctors) {
    for (const json::Value& one : elements_of(schema, key)) each_schema(one, visit);
  }
}

/// Validation spells out the path of every field, so a long name above many fields would multiply.
inline constexpr std::size_t path_bytes_max = 4096;
bool has_short_paths(const json::Value& schema, std::size_t above_bytes = 0);

/// Whether upstream's own form has room for it and all below.
bool is_readable(const json::Value& schema);

}  // namespace tripod::kube::structural
