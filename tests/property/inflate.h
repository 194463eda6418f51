#pragma once
// Takes one field of an object to its limit: the longest list, map or string, or the most extreme
// number, that decoding and validation accept. The schema tables give the fields and their types;
// `data` (objects.json, see README.md) has samples for values that need a certain format.

#include <optional>
#include <string>
#include <vector>

#include "firmware/kube/schema/schema.h"
#include "platform/json/json.h"

namespace tripod::property {

struct FieldChoice {
  std::string path;         // "spec.containers.env"; a list on the way is entered at element 0
  std::size_t variant = 0;  // chooses among samples, and the form of the limit
};

/// The fields of a kind that a user sets and that have a size or a magnitude.
std::vector<std::string> field_paths(const json::Value& data, const kube::schema::Type& type);
/// A list or a map.
bool is_collection(const kube::schema::Type& type, std::string_view path);
/// A number, a quantity or a time, or else something that takes up bytes.
bool is_magnitude(const kube::schema::Type& type, std::string_view path);

/// `object` with its "@Sample" references resolved.
json::Value instantiate(const json::Value& data, const json::Value& object, std::size_t variant);

struct Inflated {
  json::Value valid;
  json::Value invalid;     // most likely: the field is beyond its limit, repeated or malformed
  std::int64_t count = 0;  // elements, repetitions in a string, or the number
};

/// Adds about `bytes_max` at most to the object as it is stored. Fails with the validation error
/// when not even the smallest value is valid.
Result<Inflated> inflate(const json::Value& data, const kube::schema::Type& type,
                         const json::Value& object, const FieldChoice& field,
                         std::size_t bytes_max);

}  // namespace tripod::property
