#include "platform/json/prune.h"

#include <algorithm>

#include "platform/base/check.h"
#include "platform/base/concat.h"
#include "platform/json/member.h"

namespace tripod::json {
namespace {

// The marker's value is "+ name ports " (only these were kept) or "- annotations " (these were
// dropped).
constexpr std::string_view marker_key = "\xff";

bool lists(std::string_view marker, std::string_view key) {
  for (std::size_t at = 2; at < marker.size();) {
    const std::size_t end = std::min(marker.find(' ', at), marker.size());
    if (marker.substr(at, end - at) == key) return true;
    at = end + 1;
  }
  return false;
}

bool is_readable(std::string_view marker, std::string_view key) {
  return lists(marker, key) == marker.starts_with('+');
}

/// "- " if nothing was pruned.
std::string marker_of(const Object& object) {
  const Value* marker = object.if_contains(marker_key);
  return std::string(marker != nullptr ? as_string(*marker) : "- ");
}

}  // namespace

void keep_fields(Value* object, FieldNames fields) {
  if (object == nullptr || !object->is_object()) return;
  Object& members = object->get_object();
  const auto is_present = [&](std::string_view field) {
    return member_of(members, field) != nullptr;
  };
  Object kept;
  kept.reserve(static_cast<std::size_t>(std::ranges::count_if(fields, is_present)));
  if (is_test_build()) {
    const std::string before = marker_of(members);
    std::string marker = "+ ";
    for (const std::string_view field : fields) {
      if (is_readable(before, field)) marker.append(field) += ' ';
    }
    kept[marker_key] = marker;
  }
  for (const std::string_view field : fields) {
    if (Value* value = member_of(members, field)) kept.emplace(field, std::move(*value));
  }
  *object = std::move(kept);
}

void drop_field(Value* object, std::string_view field) {
  if (object == nullptr || !object->is_object()) return;
  Object& members = object->get_object();
  erase(members, field);
  if (!is_test_build()) return;
  std::string marker = marker_of(members);
  if (!is_readable(marker, field)) return;
  if (marker.starts_with('+')) {
    marker.erase(marker.find(concat({" ", field, " "})), field.size() + 1);
  } else {
    marker.append(field) += ' ';
  }
  Object marked;
  marked.reserve(members.size() + 1);
  marked[marker_key] = marker;
  for (auto& member : members) marked.emplace(member.key(), std::move(member.value()));
  *object = std::move(marked);
}

void keep_elements(Value* array, const std::function<bool(const Value&)>& wanted,
                   FieldNames readable) {
  if (array == nullptr || !array->is_array()) return;
  Array kept;
  for (Value& element : array->get_array()) {
    const bool is_wanted = wanted(element);
    if (!is_wanted && !is_test_build()) continue;
    if (!is_wanted) keep_fields(&element, readable);
    kept.push_back(std::move(element));
  }
  *array = std::move(kept);
}

void check_not_pruned(const Value& marker, std::string_view key) {
  CHECK(is_readable(as_string(marker), key),
        concat({"field \"", key, "\" was pruned from this object (", as_string(marker), ")"}));
}

}  // namespace tripod::json
