// Equality and merging of documents.

#include <limits>

#include "platform/json/json.h"

namespace tripod::json {

namespace {

/// Exactly: beyond 2^53 many integers have the same nearest double.
template <typename Integer>
bool is_exactly(double real, Integer whole) {
  constexpr auto beyond = static_cast<double>(std::numeric_limits<Integer>::max());
  return real == static_cast<double>(whole) && real < beyond && static_cast<Integer>(real) == whole;
}

bool equal_numbers(const Value& left, const Value& right) {
  if (left.is_double() == right.is_double()) return left == right;
  const double real = (left.is_double() ? left : right).get_double();
  const Value& whole = left.is_double() ? right : left;
  return whole.is_int64() ? is_exactly(real, whole.get_int64())
                          : is_exactly(real, whole.get_uint64());
}

bool is_empty(const Value* value) {
  if (!value || value->is_null()) return true;
  if (const Object* object = value->if_object()) return object->empty();
  if (const Array* array = value->if_array()) return array->empty();
  return false;
}

}  // namespace

bool equal(const Value& left, const Value& right) {
  if (left.is_number() && right.is_number()) return equal_numbers(left, right);
  if (left.kind() != right.kind()) return false;
  if (const Object* object = left.if_object()) {
    const Object& other = right.get_object();
    if (object->size() != other.size()) return false;
    const auto* beside = other.begin();  // mostly both have one order
    for (const auto& [key, value] : *object) {
      const Value* counterpart = beside->key() == key ? &beside->value() : other.if_contains(key);
      ++beside;
      if (!counterpart || !equal(value, *counterpart)) return false;
    }
    return true;
  }
  if (const Array* array = left.if_array()) {
    const Array& other = right.get_array();
    if (array->size() != other.size()) return false;
    for (std::size_t i = 0; i < array->size(); ++i) {
      if (!equal((*array)[i], other[i])) return false;
    }
    return true;
  }
  return left == right;
}

bool equal_semantic(const Value* left, const Value* right) {
  if (is_empty(left) || is_empty(right)) return is_empty(left) == is_empty(right);
  if (left->is_number() && right->is_number()) return equal_numbers(*left, *right);
  if (left->kind() != right->kind()) return false;
  if (const Object* object = left->if_object()) {
    const Object& other = right->get_object();
    for (const auto& [key, value] : *object) {
      if (!equal_semantic(&value, other.if_contains(key))) return false;
    }
    for (const auto& [key, value] : other) {
      if (!object->contains(key) && !is_empty(&value)) return false;
    }
    return true;
  }
  if (const Array* array = left->if_array()) {
    const Array& other = right->get_array();
    if (array->size() != other.size()) return false;
    for (std::size_t i = 0; i < array->size(); ++i) {
      // Elements count even when empty.
      if ((*array)[i].kind() != other[i].kind()) return false;
      if (!equal_semantic(&(*array)[i], &other[i])) return false;
    }
    return true;
  }
  return *left == *right;
}

void merge_missing(Value& into, const Value& from) {
  if (!into.is_object() || !from.is_object()) return;
  for (const auto& [key, value] : from.get_object()) {
    if (Value* present = into.get_object().if_contains(key)) {
      merge_missing(*present, value);
    } else {
      into.get_object()[key] = value;
    }
  }
}

void merge_over(Value& into, const Value& from) {
  if (!into.is_object() || !from.is_object()) {
    into = from;
    return;
  }
  for (const auto& [key, value] : from.get_object()) merge_over(into.get_object()[key], value);
}

}  // namespace tripod::json
