#pragma once
// Structs as JSON objects. A struct names its fields once, for both directions:
//
//   static void fields(auto& self, auto visit) {
//     visit("freeBytes", self.free_bytes);
//     visit("device", self.device, json::Empty::omitted);
//   }
//
// An enum has a function `names_of(E)` beside it, with one name for each enumerator in their order.
// Reading never fails: a field that is missing or has another type keeps its default, because the
// other side may be another release. Pure.

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "platform/json/items.h"

namespace tripod::json {

/// Whether a field is written when it is null or an empty string.
enum class Empty : std::uint8_t { written, omitted };

template <typename T>
inline constexpr bool is_optional = false;
template <typename T>
inline constexpr bool is_optional<std::optional<T>> = true;
template <typename T>
inline constexpr bool is_vector = false;
template <typename T>
inline constexpr bool is_vector<std::vector<T>> = true;

template <typename T>
Value write_fields(const T& from) {
  if constexpr (is_optional<T>) {
    return from ? write_fields(*from) : Value();
  } else if constexpr (is_vector<T>) {
    Array items;
    for (const auto& item : from) items.push_back(write_fields(item));
    return items;
  } else if constexpr (std::is_enum_v<T>) {
    return Value(names_of(from).at(static_cast<std::size_t>(from)));
  } else if constexpr (std::is_constructible_v<Value, T>) {
    return Value(from);
  } else {
    Object object;
    T::fields(from, [&](std::string_view name, const auto& field, Empty empty = Empty::written) {
      Value value = write_fields(field);
      const bool is_empty = value.is_null() || (value.is_string() && as_string(value).empty());
      if (!is_empty || empty == Empty::written) object[name] = std::move(value);
    });
    return object;
  }
}

template <typename T>
void read_fields(const Value& from, T& into) {
  if constexpr (is_optional<T>) {
    if (!from.is_null()) read_fields(from, into.emplace());
  } else if constexpr (is_vector<T>) {
    for (const Value& item : items_of(from)) read_fields(item, into.emplace_back());
  } else if constexpr (std::is_enum_v<T>) {
    const auto names = names_of(into);
    const auto found = std::ranges::find(names, as_string(from));
    if (found != names.end()) into = static_cast<T>(found - names.begin());
  } else if constexpr (std::is_same_v<T, Value>) {
    into = from;
  } else if constexpr (std::is_same_v<T, std::string>) {
    into = as_string(from);
  } else if constexpr (std::is_same_v<T, bool>) {
    into = from.is_bool() && from.get_bool();
  } else if constexpr (std::is_same_v<T, double>) {
    into = from.is_double() ? from.get_double() : static_cast<double>(as_int(from).value_or(0));
  } else if constexpr (std::is_integral_v<T>) {
    into = static_cast<T>(as_int(from).value_or(0));
  } else {
    T::fields(into, [&](std::string_view name, auto& field, Empty = Empty::written) {
      if (const Value* value = find(from, name)) read_fields(*value, field);
    });
  }
}

}  // namespace tripod::json
