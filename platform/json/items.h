#pragma once
// Walking the arrays of a document that may lack them.

#include <span>

#include "platform/json/json.h"

namespace tripod::json {

/// The elements of the array under that path; none where there is no array.
template <typename... Keys>
std::span<const Value> items_of(const Value& root, const Keys&... keys) {
  const Array* array = get_array(root, keys...);
  return array == nullptr ? std::span<const Value>() : std::span(array->data(), array->size());
}

}  // namespace tripod::json
