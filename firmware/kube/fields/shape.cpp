#include "firmware/kube/fields/shape.h"

#include <algorithm>
#include <format>

#include "firmware/kube/names.h"
#include "platform/base/text.h"

namespace tripod::kube::fields {

namespace {

std::unexpected<Error> wrong(std::string message) {
  return fail(ErrorCode::invalid, std::move(message));
}

std::span<const std::string_view> keys_of(const schema::Field& list) {
  if (list.list_type == schema::ListType::map && list.extra) return list.extra->list_map_keys;
  if (list.merge_key().empty()) return {};
  return {&list.extra->patch_merge_key, 1};
}

/// What an element without that key has instead; null: such elements are told apart by the others.
json::Value default_of(const schema::Field& key) {
  if (key.extra && !key.extra->default_json.empty())
    return json::parse(key.extra->default_json).value_or(nullptr);
  if (key.omit_empty || key.pointer) return nullptr;
  switch (key.kind) {
    case schema::Kind::string: return "";
    case schema::Kind::int32:
    case schema::Kind::int64: return 0;
    case schema::Kind::boolean: return false;
    case schema::Kind::number:
    case schema::Kind::bytes:
    case schema::Kind::time:
    case schema::Kind::micro_time:
    case schema::Kind::quantity:
    case schema::Kind::int_or_string:
    case schema::Kind::object:
    case schema::Kind::choice:
    case schema::Kind::any: break;
  }
  return nullptr;
}

/// Stands for the declaration of a custom kind's member, which is nothing when it is absent.
constexpr schema::Field declared{.omit_empty = true, .pointer = true};

schema::Kind kind_of(structural::Type type) {
  switch (type) {
    case structural::Type::string: return schema::Kind::string;
    case structural::Type::integer: return schema::Kind::int64;
    case structural::Type::number: return schema::Kind::number;
    case structural::Type::boolean: return schema::Kind::boolean;
    case structural::Type::any:
    case structural::Type::object:
    case structural::Type::array:
    case structural::Type::int_or_string: break;
  }
  return schema::Kind::int_or_string;
}

/// The default of a key in the elements of a custom kind's list.
json::Value default_of(const structural::Schema& list, std::string_view key) {
  const structural::Schema* member = list.items ? list.items->find(key) : nullptr;
  return member && member->fallback ? *member->fallback : json::Value();
}

std::string_view go_type_of(const json::Value& value) {
  if (value.is_string()) return "string";
  if (value.is_bool()) return "bool";
  return value.is_object() ? "map[string]interface {}" : "[]interface {}";
}

}  // namespace

Shape Shape::of(const schema::Type& type) {
  Shape shape;
  shape.kind_ = Kind::object;
  shape.atomic_ = type.atomic;
  shape.type_ = &type;
  if (type.structure) shape.structure_ = type.structure->root;
  return shape;
}

Shape Shape::of_structure(const structural::Schema* structure) {
  using structural::Type;
  Shape shape;
  if (!structure) return shape;
  shape.structure_ = structure;
  shape.atomic_ = structure->list_type == schema::ListType::atomic;
  switch (structure->type) {
    case Type::any: shape.kind_ = Kind::open; break;
    case Type::object: shape.kind_ = structure->takes_any_key ? Kind::map : Kind::object; break;
    case Type::array:
      shape.kind_ = structure->list_type == schema::ListType::map   ? Kind::keyed
                    : structure->list_type == schema::ListType::set ? Kind::set
                                                                    : Kind::list;
      break;
    case Type::string:
    case Type::integer:
    case Type::number:
    case Type::boolean:
    case Type::int_or_string: shape.kind_ = Kind::scalar; break;
  }
  return shape;
}

/// Of single values, or of the elements or values of a container.
Shape Shape::of_values(const schema::Field& field) {
  if (field.kind == schema::Kind::object) return of(*field.type);
  Shape shape;
  shape.field_ = &field;
  const bool is_open = field.kind == schema::Kind::any || field.kind == schema::Kind::choice;
  shape.kind_ = is_open ? Kind::open : Kind::scalar;
  shape.atomic_ = field.kind == schema::Kind::any;
  return shape;
}

Shape Shape::of_field(const schema::Field& field) {
  Shape shape = of_values(field);
  const bool is_atomic = field.list_type == schema::ListType::atomic;
  if (field.container == schema::Container::single) {
    const bool is_granular = field.list_type == schema::ListType::map;
    shape.atomic_ = is_atomic || (shape.atomic_ && !is_granular);
    return shape;
  }
  shape.field_ = &field;
  shape.atomic_ = is_atomic;
  if (field.is_map()) {
    shape.kind_ = Kind::map;
  } else if (is_atomic || (field.list_type == schema::ListType::none && !field.patch_merge)) {
    shape.kind_ = Kind::list;
  } else if (field.list_type == schema::ListType::set) {
    shape.kind_ = Kind::set;
  } else {
    shape.kind_ = keys_of(field).empty() ? Kind::set : Kind::keyed;
  }
  return shape;
}

bool Shape::is_leaf(const json::Value& value) const {
  if (kind_ == Kind::open && !atomic_) return !value.is_object() && !value.is_null();
  return atomic_ || kind_ == Kind::scalar || kind_ == Kind::list;
}

std::optional<Shape::Member> Shape::member(std::string_view name) const {
  if (kind_ == Kind::map)
    return Member{field_ ? of_values(*field_) : of_structure(structure_->others)};
  if (kind_ == Kind::open) return Member{anything()};
  const schema::Field* field = type_ ? type_->field(name) : nullptr;
  if (field) return Member{of_field(*field), field};
  if (!structure_) return std::nullopt;
  if (const structural::Schema* known = structure_->find(name))
    return Member{of_structure(known), &declared};
  // Objects within have apiVersion, kind and metadata, which their schemas need not declare.
  const bool is_within = structure_->is_resource && !type_;
  if (structure_->keeps_unknown || is_within) return Member{anything()};
  return std::nullopt;
}

Shape Shape::element() const {
  return field_ ? of_values(*field_) : of_structure(structure_ ? structure_->items : nullptr);
}

Result<Step> Shape::step_to(const json::Value& element) const {
  if (kind_ == Kind::set) {
    if (element.is_null())
      return wrong("associative list without keys has an element that's an explicit null");
    if (element.is_object())
      return wrong("associative list without keys has an element that's a map type");
    if (element.is_array()) return wrong("not supported: associative list with lists as elements");
    return Step{.kind = Step::Kind::value, .value = element};
  }
  if (element.is_null()) return wrong("associative list with keys may not have a null element");
  if (!element.is_object())
    return wrong("associative list with keys may not have non-map elements");
  const std::span<const std::string_view> declared_names =
      field_ ? keys_of(*field_) : structure_->list_map_keys;
  std::vector<std::string_view> sorted;
  if (!std::ranges::is_sorted(declared_names)) {
    sorted.assign(declared_names.begin(), declared_names.end());
    std::ranges::sort(sorted);
  }
  json::Object keys;
  for (std::string_view name : sorted.empty() ? declared_names : sorted) {
    if (const json::Value* stated = element.get_object().if_contains(name)) {
      keys.insert_or_assign(name, *stated);
      continue;
    }
    const schema::Field* key = field_ ? field_->type->field(name) : nullptr;
    json::Value value = key      ? default_of(*key)
                        : field_ ? json::Value()
                                 : default_of(*structure_, name);
    if (!value.is_null()) keys[name] = std::move(value);
  }
  if (keys.empty()) {
    std::vector<std::string> quoted;
    for (std::string_view name : declared_names) quoted.push_back(go_quote(name));
    return wrong(
        std::format("associative list with keys has an element that omits all key fields [{}] (and "
                    "doesn't have default values for any key fields)",
                    join(quoted, " ")));
  }
  return Step{.kind = Step::Kind::key, .value = std::move(keys)};
}

std::string Shape::complaint(const json::Value& value) const {
  if (value.is_null() || kind_ == Kind::open) return {};
  const auto found = [&value] {
    return value.is_string() ? std::string(json::as_string(value)) : json::serialize(value);
  };
  if (kind_ == Kind::object || kind_ == Kind::map)
    return value.is_object() ? "" : std::format("expected map, got &{{{}}}", found());
  if (kind_ != Kind::scalar)
    return value.is_array() ? "" : std::format("expected list, got &{{{}}}", found());
  switch (field_ ? field_->kind : kind_of(structure_->type)) {
    case schema::Kind::int32:
    case schema::Kind::int64:
    case schema::Kind::number:
      if (value.is_number()) return {};
      return std::format("expected numeric (int or float), got {}", go_type_of(value));
    case schema::Kind::boolean:
      return value.is_bool() ? "" : std::format("expected boolean, got &{{{}}}", found());
    case schema::Kind::string:
    case schema::Kind::bytes:
      if (value.is_string()) return {};
      return std::format("expected string, got &value.valueUnstructured{{Value:{}}}", found());
    case schema::Kind::time:
    case schema::Kind::micro_time:
    case schema::Kind::quantity:
    case schema::Kind::int_or_string:
    case schema::Kind::object:
    case schema::Kind::choice:
    case schema::Kind::any: break;
  }
  if (!value.is_object() && !value.is_array()) return {};
  return std::format("expected any scalar, got &{{{}}}", found());
}

}  // namespace tripod::kube::fields
