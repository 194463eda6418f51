#include "firmware/kube/structural/schema.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "firmware/kube/structural/formats.h"

namespace tripod::kube::structural {

namespace {

constexpr std::string_view type_names[] = {"",        "object", "array",   "string",
                                           "integer", "number", "boolean", "integer,string"};

std::optional<double> number_of(const json::Value& source, std::string_view key) {
  const json::Value* value = json::find(source, key);
  if (!value || !value->is_number()) return std::nullopt;
  return value->to_number<double>();
}

std::optional<Bound> bound_of(const json::Value& source, std::string_view key,
                              std::string_view exclusive) {
  const auto value = number_of(source, key);
  if (!value) return std::nullopt;
  return Bound{*value, json::get_bool(source, exclusive)};
}

/// Other formats say something to people only.
bool is_checked(Type type, std::string_view format) {
  switch (type) {
    case Type::integer: return format == "int32" || format == "int64";
    case Type::number: return format == "float" || format == "double";
    case Type::any:
    case Type::string:
    case Type::int_or_string: return find_format(format) != nullptr;
    case Type::object:
    case Type::array:
    case Type::boolean: return false;
  }
  return false;
}

schema::ListType list_type_of(const json::Value& source) {
  if (json::get_string(source, "x-kubernetes-map-type") == "atomic")
    return schema::ListType::atomic;
  const std::string_view name = json::get_string(source, "x-kubernetes-list-type");
  if (name == "atomic") return schema::ListType::atomic;
  if (name == "set") return schema::ListType::set;
  if (name == "map") return schema::ListType::map;
  return schema::ListType::none;
}

/// A text that is the same for leaves that say the same; empty when it is no leaf. Objects never
/// count: to expressions, the objects of two fields have two types.
std::string meaning_of_leaf(const json::Value& source) {
  const json::Object* members = source.if_object();
  if (!members || json::get_string(source, "type") == "object") return {};
  constexpr std::size_t meaning_bytes_max = 4096;  // nested anyOf would be kept once per level
  std::string meaning = "{";
  for (const auto& [name, value] : *members) {
    const std::string_view key = name;
    if (key == "description" || key == "x-kubernetes-validations") continue;  // not in a Schema
    if (key == "properties" || key == "additionalProperties" || key == "items") return {};
    json::serialize_string_to(meaning, key);
    json::serialize_to(meaning, value);
    if (meaning.size() > meaning_bytes_max) return {};
  }
  return meaning;
}

std::uint32_t required_bytes_of(const Schema& object, std::span<const std::string_view> required) {
  std::uint64_t sum = 0;
  for (std::string_view name : required) {
    const bool is_implied =
        object.is_resource && (name == "apiVersion" || name == "kind" || name == "metadata");
    const Schema* member = object.find(name);
    const std::uint64_t bytes = is_implied                    ? 2
                                : member && !member->fallback ? bytes_min(*member)
                                                              : 0;
    if (bytes > 0) sum += name.size() + bytes + 4;
  }
  return static_cast<std::uint32_t>(std::min<std::uint64_t>(sum, UINT32_MAX));
}

}  // namespace

std::uint64_t bytes_min(const Schema& schema) {
  const std::string_view format = schema.rules ? schema.rules->format : std::string_view();
  switch (schema.type) {
    case Type::any: return 0;
    case Type::int_or_string:
    case Type::integer:
    case Type::number: return 1;
    case Type::boolean: return 4;
    case Type::array: return schema.items && bytes_min(*schema.items) > 0 ? 2 : 0;
    case Type::string:
      return format == "duration" ? 3 : format == "date" ? 12 : format == "date-time" ? 21 : 2;
    case Type::object: break;
  }
  if (schema.others) return bytes_min(*schema.others) > 0 ? 2 : 0;
  return std::uint64_t{2} + (schema.rules ? schema.rules->required_bytes : 0);
}

std::string_view name_of(Type type) {
  return type_names[static_cast<std::size_t>(type)];
}

const Schema* Schema::find(std::string_view name) const {
  const auto found = std::ranges::lower_bound(properties, name, {}, &Property::name);
  if (found != properties.end() && found->name == name) return found->schema;
  return others;
}

Tree::Tree(const json::Value& source) {
  root_ = read_anew(source, true);
  leaves_.clear();
}

void* Tree::allocate(std::size_t bytes, std::size_t alignment) {
  constexpr std::size_t block_bytes = 512;
  if (!std::align(alignment, bytes, room_, room_bytes_)) {
    const bool is_alone = bytes > block_bytes / 4;  // the room that is left is kept for small ones
    char* block = blocks_.emplace_back(new char[is_alone ? bytes : block_bytes]).get();
    if (is_alone) return block;
    room_ = block;
    room_bytes_ = block_bytes;
  }
  room_bytes_ -= bytes;
  return std::exchange(room_, static_cast<char*>(room_) + bytes);
}

std::string_view Tree::keep(std::string_view text) {
  if (text.empty()) return {};
  auto* to = static_cast<char*>(allocate(text.size(), 1));
  std::memcpy(to, text.data(), text.size());
  return {to, text.size()};
}

template <typename T>
std::span<const T> Tree::keep(const std::vector<T>& values) {
  static_assert(std::is_trivially_copyable_v<T> && std::is_trivially_destructible_v<T>);
  if (values.empty()) return {};
  auto* to = static_cast<T*>(allocate(values.size() * sizeof(T), alignof(T)));
  std::ranges::uninitialized_copy(values, std::span(to, values.size()));
  return {to, values.size()};
}

template <typename T>
T* Tree::make() {
  static_assert(std::is_trivially_destructible_v<T>);
  return std::construct_at(static_cast<T*>(allocate(sizeof(T), alignof(T))));
}

std::span<const std::string_view> Tree::texts_of(const json::Value& source, std::string_view key) {
  std::vector<std::string_view> texts;
  if (const json::Array* list = json::get_array(source, key)) {
    for (const json::Value& text : *list) texts.push_back(keep(json::as_string(text)));
  }
  return keep(texts);
}

std::span<const Schema* const> Tree::schemas_of(const json::Value& source, std::string_view key) {
  std::vector<const Schema*> schemas;
  if (const json::Array* list = json::get_array(source, key)) {
    for (const json::Value& one : *list) schemas.push_back(read(one));
  }
  return keep(schemas);
}

void Tree::read_members(const json::Value& source, Schema& into) {
  std::vector<Property> properties;
  if (const json::Object* members = json::get_object(source, "properties")) {
    properties.reserve(members->size());
    for (const auto& [name, member] : *members) properties.push_back({keep(name), read(member)});
  }
  std::ranges::sort(properties, {}, &Property::name);
  const std::size_t count = properties.size();
  for (std::size_t i = 0; i < count; ++i) {
    if (const Property property = properties[i]; property.schema->fallback)
      properties.push_back(property);
  }
  into.properties = keep(properties).first(count);
  into.default_count = static_cast<std::uint32_t>(properties.size() - count);
  if (const json::Value* others = json::find(source, "additionalProperties")) {
    into.takes_any_key = !others->is_null();
    into.refuses_keys = others->is_bool() && !others->get_bool();
    if (others->is_object()) into.others = read(*others);
  }
  const json::Value* items = json::find(source, "items");
  if (items && items->is_object()) into.items = read(*items);
  const auto note = [&into](const Schema* below) {
    if (!below) return;
    into.has_keyed_lists = into.has_keyed_lists || below->has_keyed_lists;
    into.has_resources = into.has_resources || below->has_resources;
  };
  for (const Property& property : properties) note(property.schema);
  note(into.others);
  note(into.items);
}

const Schema* Tree::read(const json::Value& source) {
  const std::string meaning = meaning_of_leaf(source);
  if (meaning.empty()) return read_anew(source);
  const Schema*& known = leaves_[meaning];
  if (!known) known = read_anew(source);
  return known;
}

Schema* Tree::read_anew(const json::Value& source, bool is_root) {
  auto* schema = make<Schema>();
  const std::string_view type = json::get_string(source, "type");
  const auto known = std::ranges::find(type_names, type);
  if (known != std::end(type_names)) schema->type = static_cast<Type>(known - type_names);
  if (json::get_bool(source, "x-kubernetes-int-or-string")) schema->type = Type::int_or_string;
  schema->list_type = list_type_of(source);
  schema->nullable = json::get_bool(source, "nullable");
  schema->keeps_unknown = json::get_bool(source, "x-kubernetes-preserve-unknown-fields");
  schema->is_resource = json::get_bool(source, "x-kubernetes-embedded-resource");
  schema->list_map_keys = texts_of(source, "x-kubernetes-list-map-keys");
  schema->has_resources = schema->is_resource;
  schema->has_keyed_lists =
      schema->list_type == schema::ListType::set || schema->list_type == schema::ListType::map;
  read_members(source, *schema);
  if (const json::Value* fallback = json::find(source, "default");
      fallback && !fallback->is_null()) {
    schema->fallback = &values_.emplace_back(*fallback, json::Storage());
  }
  schema->is_resource = schema->is_resource || is_root;
  schema->rules = read_rules(source, *schema);
  return schema;
}

const Rules* Tree::read_rules(const json::Value& source, const Schema& schema) {
  static constexpr std::string_view keys[] = {
      "format",        "minimum",       "maximum", "multipleOf", "minLength", "maxLength",
      "minItems",      "maxItems",      "pattern", "required",   "enum",      "allOf",
      "minProperties", "maxProperties", "anyOf",   "oneOf",      "not"};
  const json::Object* object = source.if_object();
  if (!object || std::ranges::none_of(keys, [&](auto key) { return object->contains(key); }))
    return nullptr;
  auto* rules = make<Rules>();
  if (const std::string_view format = json::get_string(source, "format");
      is_checked(schema.type, format)) {
    rules->format = keep(format);
  }
  rules->minimum = bound_of(source, "minimum", "exclusiveMinimum");
  rules->maximum = bound_of(source, "maximum", "exclusiveMaximum");
  rules->multiple_of = number_of(source, "multipleOf");
  rules->length_min = json::get_int(source, "minLength");
  rules->length_max = json::get_int(source, "maxLength");
  rules->items_min = json::get_int(source, "minItems");
  rules->items_max = json::get_int(source, "maxItems");
  rules->members_min = json::get_int(source, "minProperties");
  rules->members_max = json::get_int(source, "maxProperties");
  rules->pattern_text = keep(json::get_string(source, "pattern"));
  rules->required = texts_of(source, "required");
  rules->required_bytes = required_bytes_of(schema, rules->required);
  if (const json::Array* values = json::get_array(source, "enum")) {
    rules->values = &values_.emplace_back(*values, json::Storage()).get_array();
    for (const json::Value& value : *values) {
      const auto bytes = static_cast<std::uint32_t>(json::as_string(value).size());
      rules->longest_value = std::max(rules->longest_value, bytes);
    }
  }
  rules->all_of = schemas_of(source, "allOf");
  rules->any_of = schemas_of(source, "anyOf");
  rules->one_of = schemas_of(source, "oneOf");
  if (const json::Value* unwanted = json::find(source, "not"); unwanted && unwanted->is_object())
    rules->none_of = read(*unwanted);
  return rules;
}

}  // namespace tripod::kube::structural
