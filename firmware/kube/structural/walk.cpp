#include "firmware/kube/structural/walk.h"

#include <algorithm>
#include <optional>

#include "platform/base/encoding/utf8.h"

namespace tripod::kube::structural {

namespace {

constexpr std::size_t key_bytes_max = 320;  // the longest key of a label fits

FieldPath place(const json::Trail& trail) {
  if (!trail.above) return {};
  const FieldPath above = place(*trail.above);
  if (trail.index >= 0) return above.index(static_cast<std::size_t>(trail.index));
  // A path is made for each of the values below a key, which may be as long as a request.
  std::string key(trail.key.substr(0, key_bytes_max));
  if (key.size() < trail.key.size()) key = to_utf8(key) + "...";
  return trail.is_map_key ? above.key(key) : above.child(key);
}

/// Nothing when a key is missing, or no scalar.
std::optional<std::string> identity_of(const Schema& list, const json::Value& element) {
  std::string identity;
  for (std::string_view key : list.list_map_keys) {
    const json::Value* value = json::find(element, key);
    if (!value || value->is_null() || value->is_structured()) return std::nullopt;
    json::serialize_to(identity, *value);
    identity += '\0';
  }
  return identity;
}

}  // namespace

FieldPath path_of(const json::Trail& trail) {
  return trail.above ? place(trail) : FieldPath("<nil>");
}

Elements::Elements(const Schema& schema, const json::Value* list) : schema_(schema) {
  if (schema.list_type != schema::ListType::map || !list || !list->is_array()) return;
  for (const json::Value& element : list->get_array()) {
    if (auto identity = identity_of(schema, element))
      elements_.emplace(std::move(*identity), &element);
  }
}

const json::Value* Elements::find(const json::Value& element) const {
  if (elements_.empty()) return nullptr;
  const auto identity = identity_of(schema_, element);
  const auto found = identity ? elements_.find(*identity) : elements_.end();
  return found == elements_.end() ? nullptr : found->second;
}

bool is_unchanged(const Schema& schema, const json::Value& now, const json::Value& before) {
  if (now.is_object() && before.is_object()) {
    const json::Object& old = before.get_object();
    return now.get_object().size() == old.size() &&
           std::ranges::all_of(now.get_object(), [&](const auto& member) {
             const Schema* known = schema.find(member.key());
             const json::Value* value = known ? old.if_contains(member.key()) : nullptr;
             return value && is_unchanged(*known, member.value(), *value);
           });
  }
  if (now.is_array() && before.is_array() && schema.list_type == schema::ListType::map &&
      schema.items) {
    const Elements old(schema, &before);
    return now.get_array().size() == before.get_array().size() &&
           std::ranges::all_of(now.get_array(), [&](const json::Value& element) {
             const json::Value* known = old.find(element);
             return known && is_unchanged(*schema.items, element, *known);
           });
  }
  return json::equal(now, before);
}

bool changes_only_metadata(const json::Value& object, const json::Value* old) {
  const json::Object* members = object.if_object();
  const json::Object* before = old ? old->if_object() : nullptr;
  return members && before && members->size() == before->size() &&
         std::ranges::all_of(*members, [before](const auto& member) {
           const json::Value* value = before->if_contains(member.key());
           return value && (member.key() == "metadata" || json::equal(member.value(), *value));
         });
}

}  // namespace tripod::kube::structural
