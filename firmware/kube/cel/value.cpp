#include "firmware/kube/cel/value.h"

#include <algorithm>
#include <cstring>
#include <format>

#include "firmware/kube/cel/names.h"
#include "firmware/kube/values/cidr.h"
#include "firmware/kube/values/quantity.h"
#include "firmware/kube/values/semver.h"
#include "platform/base/encoding/base64.h"

namespace tripod::kube::cel {

namespace {

constexpr std::uint64_t bytes_max = 16 * 1024 * 1024;  // of one Run
constexpr std::int16_t depth_max = 256;                // of values that an expression makes

constexpr Schema text_schema{.type = structural::Type::string};
constexpr structural::Rules name_rules{.length_max = 253};
constexpr Schema name_schema{.type = structural::Type::string, .rules = &name_rules};
constexpr structural::Property metadata_properties[] = {{"generateName", &name_schema},
                                                        {"name", &name_schema}};
constexpr Schema metadata_schema{.type = structural::Type::object,
                                 .properties = metadata_properties};

bool is_number(Kind kind) {
  return kind == Kind::integer || kind == Kind::uinteger || kind == Kind::real;
}

std::partial_ordering compare_integers(const Value& left, const Value& right) {
  if (left.kind == right.kind)
    return left.kind == Kind::integer ? left.integer <=> right.integer
                                      : left.uinteger <=> right.uinteger;
  if (left.kind == Kind::integer)
    return left.integer < 0 ? std::partial_ordering::less : left.uinteger <=> right.uinteger;
  return right.integer < 0 ? std::partial_ordering::greater : left.uinteger <=> right.uinteger;
}

double real_of(const Value& value) {
  if (value.kind == Kind::real) return value.real;
  return value.kind == Kind::integer ? static_cast<double>(value.integer)
                                     : static_cast<double>(value.uinteger);
}

std::partial_ordering compare_numbers(const Value& left, const Value& right) {
  if (left.kind != Kind::real && right.kind != Kind::real) return compare_integers(left, right);
  return real_of(left) <=> real_of(right);
}

/// Lists that are sets, or maps by some of their fields, have no order.
bool has_order(const Value& list) {
  return !is_typed(list) || (list.schema->list_type != schema::ListType::set &&
                             list.schema->list_type != schema::ListType::map);
}

/// Elements that cannot be compared count as equal where no schema says what they are.
std::optional<bool> equal_in_order(Run& run, const Value& left, const Value& right) {
  for (std::size_t i = 0; i < size_of(left); ++i) {
    const auto same = are_equal(run, element(run, left, i), element(run, right, i));
    if (same ? !*same : is_typed(left)) return same;
  }
  return true;
}

std::optional<bool> equal_lists(Run& run, const Value& left, const Value& right) {
  const std::size_t size = size_of(left);
  if (size != size_of(right)) return false;
  if (has_order(left)) return equal_in_order(run, left, right);
  std::vector<bool> taken(size);
  std::size_t first_free = 0;
  for (std::size_t i = 0; i < size; ++i) {
    const Value wanted = element(run, left, i);
    std::size_t at = first_free;
    while (at < size && (taken[at] || !equal(run, wanted, element(run, right, at)))) {
      if (!run.take_steps(1)) return false;
      ++at;
    }
    if (at == size) return false;
    taken[at] = true;
    while (first_free < size && taken[first_free]) ++first_free;
  }
  return true;
}

std::optional<bool> equal_maps(Run& run, const Value& left, const Value& right) {
  const std::size_t size = size_of(left);
  if (size != size_of(right)) return false;
  for (std::size_t i = 0; i < size; ++i) {
    const Entry one = entry(run, left, i);
    const auto other = find(run, right, one.key);
    if (!other) return false;
    const auto same = are_equal(run, one.value, *other);
    if (same ? !*same : is_typed(left)) return same;
  }
  return true;
}

/// Kubernetes' own types and what documents hold are compared with their like alone.
bool wants_its_like(const Value& value) {
  return is_typed(value) || (value.kind >= Kind::url && value.kind <= Kind::semver);
}

/// Whether expressions call its members by names that are escaped.
bool is_object(const Schema* schema) {
  return schema && (schema->is_resource || !schema->properties.empty());
}

}  // namespace

Value of_uint(std::uint64_t value) {
  Value made{.kind = Kind::uinteger};
  made.uinteger = value;
  return made;
}
Value of_real(double value) {
  Value made{.kind = Kind::real};
  made.real = value;
  return made;
}
Value of_type(Kind kind) {
  Value made{.kind = Kind::type};
  made.type = kind;
  return made;
}
Value of_text(std::string_view text, Kind kind) {
  Value made{.kind = kind, .size = static_cast<std::uint32_t>(text.size())};
  made.characters = text.data();
  return made;
}

bool Run::take_steps(std::uint64_t count) {
  exhausted_ = exhausted_ || !budget().take(count);
  return !exhausted_;
}

bool Run::take_bytes(std::uint64_t count) {
  bytes_ += std::min(count, bytes_max + 1);
  // Each Run has its own memory, but many may share a budget.
  exhausted_ = exhausted_ || bytes_ > bytes_max || !budget().take_bytes(count);
  return !exhausted_;
}

bool Run::take_reading(std::span<const Value> texts) {
  constexpr std::uint64_t bytes_at_once = 16;
  std::uint64_t bytes = 0;
  for (Value text : texts) {
    for (; text.kind == Kind::optional && text.elements; bytes += bytes_at_once)
      text = *text.elements;
    if (text.kind == Kind::semver) bytes += text.as<Semver>().prerelease.size() * bytes_at_once;
    const bool is_text =
        text.kind == Kind::text || text.kind == Kind::bytes || text.kind == Kind::url;
    if (is_text) bytes += text.size;
  }
  return take_steps(bytes / bytes_at_once);
}

Value Run::fail(std::string_view why) {
  return text(why, Kind::error);
}

Value Run::text(std::string_view copied, Kind kind) {
  if (copied.empty()) return of_text({}, kind);
  if (!take_bytes(copied.size()) && kind != Kind::error) return of_text({}, Kind::error);
  auto* to = static_cast<char*>(memory_.allocate(copied.size(), 1));
  std::memcpy(to, copied.data(), copied.size());
  return of_text({to, copied.size()}, kind);
}

Value Run::list(std::span<const Value> elements) {
  Value made{.kind = Kind::list, .made = true, .size = static_cast<std::uint32_t>(elements.size())};
  made.elements = nullptr;
  if (elements.empty()) return made;
  made.depth = depth_above(elements);
  if (!take_bytes(elements.size_bytes())) return of_text({}, Kind::error);
  auto* to = static_cast<Value*>(memory_.allocate(elements.size_bytes(), alignof(Value)));
  std::ranges::uninitialized_copy(elements, std::span(to, elements.size()));
  made.elements = to;
  return made;
}

Value Run::extend(const Value& list, std::span<const Value> added) {
  const std::uint32_t parts = list.kind == Kind::map ? 2 : 1;
  Room one;
  Room& room = room_ ? *room_ : one;
  const std::uint32_t before = list.size * parts;
  const auto wanted = before + static_cast<std::uint32_t>(added.size());
  if (list.elements != room.values || room.size != before || wanted > room.capacity) {
    const std::uint32_t capacity = room_ ? std::max(2 * wanted, 8U) : wanted;
    const std::size_t bytes = capacity * sizeof(Value);
    if (!take_bytes(bytes)) return of_text({}, Kind::error);
    auto* to =
        static_cast<Value*>(memory_.allocate(std::max(bytes, sizeof(Value)), alignof(Value)));
    std::uninitialized_copy_n(list.elements, before, to);
    room = {to, before, capacity};
  }
  std::ranges::uninitialized_copy(added, std::span(room.values + before, added.size()));
  room.size = wanted;
  Value made{.kind = list.kind, .made = true, .size = wanted / parts};
  made.depth = std::max(list.depth, depth_above(added));
  made.elements = room.values;
  return made;
}

Value Run::map(std::span<const Value> entries) {
  Value made = list(entries);
  if (made.is_error()) return made;
  made.kind = Kind::map;
  made.size /= 2;
  return made;
}

Value Run::optional(const Value* value) {
  Value made{.kind = Kind::optional};
  made.elements = nullptr;
  if (!value) return made;
  const Value one = list({value, 1});
  if (one.is_error()) return one;
  made.depth = one.depth;
  made.elements = one.elements;
  return made;
}

std::int16_t Run::depth_above(std::span<const Value> parts) {
  std::int16_t deepest = 0;
  for (const Value& part : parts) {
    if (part.made || part.kind == Kind::optional) deepest = std::max(deepest, part.depth);
  }
  if (deepest < depth_max) return static_cast<std::int16_t>(deepest + 1);
  exhausted_ = true;
  return depth_max;
}

Result<const regex::Regex*> Run::pattern_for(std::string_view pattern, std::string_view text) {
  auto found = budget().pattern_for(pattern, text);
  exhausted_ = exhausted_ || budget().is_spent();
  return found;
}

const Schema* member_schema(const Schema& object, std::string_view name) {
  if (object.is_resource) {
    if (name == "metadata") return &metadata_schema;
    if (name == "kind" || name == "apiVersion") return &text_schema;
  }
  return object.find(name);
}

namespace {

Value text_of_json(Run& run, std::string_view text, const Schema* schema) {
  const std::string_view format =
      schema && schema->type == structural::Type::string && schema->rules ? schema->rules->format
                                                                          : std::string_view();
  if (format.empty()) return of_text(text);
  const bool is_parsed = format == "byte" || format == "duration" || format.starts_with("date");
  if (is_parsed && !run.take_steps(text.size() / 4)) return of_text({}, Kind::error);
  if (format == "byte") {
    const auto bytes = from_base64(text);
    return bytes ? run.text(*bytes, Kind::bytes)
                 : run.fail(std::format("Invalid byte formatted string {}", text));
  }
  if (format == "duration") {
    const auto duration = parse_duration(text);
    return duration ? of_int(*duration, Kind::duration)
                    : run.fail(std::format("Invalid duration {}", text));
  }
  if (format == "date" || format == "date-time") {
    const auto time =
        parse_timestamp(format == "date" ? std::string(text) + "T00:00:00Z" : std::string(text));
    return time ? *time : run.fail(std::format("Invalid {} formatted string {}", format, text));
  }
  return of_text(text);
}

std::string_view go_type_of(const json::Value& value) {
  if (value.is_object()) return "map[string]interface {}";
  if (value.is_array()) return "[]interface {}";
  if (value.is_string()) return "string";
  if (value.is_bool()) return "bool";
  return value.is_int64() ? "int64" : "float64";
}

/// What an object that was stored before its schema said so may have: a value of another type.
std::string mismatch(const json::Value& value, structural::Type type) {
  const auto other = [&value](std::string_view wanted) {
    return std::format("invalid data, expected {}, got {}", wanted, go_type_of(value));
  };
  switch (type) {
    case structural::Type::any: return {};
    case structural::Type::object:
      if (value.is_object()) return {};
      return "invalid data, expected a map for the provided schema with type=object";
    case structural::Type::array:
      if (value.is_array()) return {};
      return "invalid data, expected an array for the provided schema with type=array";
    case structural::Type::string: return value.is_string() ? "" : other("string");
    case structural::Type::integer: return json::as_int(value) ? "" : other("int");
    case structural::Type::number: return value.is_number() ? "" : other("float");
    case structural::Type::boolean: return value.is_bool() ? "" : other("bool");
    case structural::Type::int_or_string:
      if (value.is_string() || json::as_int(value)) return {};
      return "invalid data, expected XIntOrString value to be either a string or integer";
  }
  return {};
}

}  // namespace

Value of_json(Run& run, const json::Value& value, const Schema* schema) {
  if (schema && !value.is_null()) {
    if (const std::string wrong = mismatch(value, schema->type); !wrong.empty())
      return run.fail(wrong);
  }
  const bool wants_real = schema && schema->type == structural::Type::number;
  switch (value.kind()) {
    case boost::json::kind::null:
      if (!schema || schema->nullable) return {};
      return run.fail("invalid data, got null for schema with nullable=false");
    case boost::json::kind::bool_: return of_bool(value.get_bool());
    case boost::json::kind::int64:
      return wants_real ? of_real(static_cast<double>(value.get_int64()))
                        : of_int(value.get_int64());
    case boost::json::kind::uint64: return of_real(static_cast<double>(value.get_uint64()));
    case boost::json::kind::double_: {
      const auto whole = json::as_int(value);
      const bool wants_integer = schema && schema->type == structural::Type::integer;
      return wants_integer && whole ? of_int(*whole) : of_real(value.get_double());
    }
    case boost::json::kind::string: return text_of_json(run, json::as_string(value), schema);
    case boost::json::kind::array: {
      Value list{.kind = Kind::list, .schema = schema};
      list.array = &value.get_array();
      return list;
    }
    case boost::json::kind::object: {
      Value map{.kind = Kind::map, .schema = schema};
      map.object = &value.get_object();
      return map;
    }
  }
  return {};
}

json::Value to_json(Run& run, const Value& value) {
  // Values share their parts, and JSON does not.
  const bool is_text = value.kind == Kind::text || value.kind == Kind::bytes ||
                       value.kind == Kind::url || value.is_error();
  if (!run.take_bytes(2 * sizeof(Value) + (is_text ? value.size : 0))) return nullptr;
  if (value.kind == Kind::null) return nullptr;
  if (value.kind == Kind::boolean) return value.boolean;
  if (value.kind == Kind::integer) return value.integer;
  if (value.kind == Kind::uinteger) return value.uinteger;
  if (value.kind == Kind::real) return value.real;
  const std::size_t size = value.kind == Kind::list || value.kind == Kind::map ? size_of(value) : 0;
  if (value.kind == Kind::list) {
    json::Array list;
    for (std::size_t i = 0; i < size && run.take_steps(1); ++i)
      list.push_back(to_json(run, element(run, value, i)));
    return list;
  }
  if (value.kind != Kind::map) return json::String(to_string(value));
  json::Object map;
  for (std::size_t i = 0; i < size && run.take_steps(1); ++i) {
    const Entry one = entry(run, value, i);
    const std::string key = to_string(one.key);
    if (run.take_bytes(key.size())) map[key] = to_json(run, one.value);
  }
  return map;
}

std::size_t size_of(const Value& value) {
  if (value.kind == Kind::list && !value.made) return value.array->size();
  if (value.kind == Kind::map && !value.made) return value.object->size();
  return value.size;
}

Value element(Run& run, const Value& list, std::size_t index) {
  if (list.made) return list.elements[index];
  return of_json(run, (*list.array)[index], list.schema ? list.schema->items : nullptr);
}

Entry entry(Run& run, const Value& map, std::size_t index) {
  if (map.made) return {map.elements[2 * index], map.elements[2 * index + 1]};
  const auto at = map.object->begin() + static_cast<std::ptrdiff_t>(index);
  const std::string_view key = at->key();
  const Schema* schema = map.schema ? member_schema(*map.schema, key) : nullptr;
  run.take_steps(is_object(map.schema) ? key.size() / 2 : 0);
  const std::string escaped = is_object(map.schema) ? escape_name(key) : std::string();
  const bool is_plain = escaped.empty() || escaped == key;
  return {is_plain ? of_text(key) : run.text(escaped), of_json(run, at->value(), schema)};
}

namespace {

std::optional<Value> find_made(Run& run, const Value& map, const Value& key) {
  for (std::size_t i = 0; i < map.size && run.take_steps(1); ++i) {
    const Value& one = map.elements[2 * i];
    // A whole number is no key of a map that has others.
    const bool may_fit = one.kind != Kind::real || key.kind == Kind::real;
    if (may_fit && equal(run, one, key)) return map.elements[2 * i + 1];
  }
  return std::nullopt;
}

}  // namespace

std::optional<Value> find(Run& run, const Value& map, const Value& key) {
  if (map.made) return find_made(run, map, key);
  if (key.kind != Kind::text) return map.schema ? std::optional(run.no_overload()) : std::nullopt;
  std::string_view name = key.text();
  if (!run.take_steps(name.size() / 8)) return std::nullopt;
  std::string plain;
  if (is_object(map.schema) && name.contains("__")) {
    auto unescaped = unescape_name(name);
    if (!unescaped) return std::nullopt;
    name = plain = std::move(*unescaped);
  }
  const json::Value* value = map.object->if_contains(name);
  if (!value) return std::nullopt;
  if (!map.schema) return of_json(run, *value, nullptr);
  const Schema* schema = member_schema(*map.schema, name);
  if (!schema || (value->is_null() && is_object(map.schema))) return std::nullopt;
  return of_json(run, *value, schema);
}

std::optional<bool> are_equal(Run& run, const Value& left, const Value& right) {
  if (!run.take_steps(1)) return false;
  if (is_number(left.kind) && is_number(right.kind))
    return std::is_eq(compare_numbers(left, right));
  if (left.kind == Kind::null || right.kind == Kind::null) return left.kind == right.kind;
  if (left.kind != right.kind)
    return wants_its_like(left) ? std::nullopt : std::optional<bool>(false);
  if (left.kind == Kind::list) return equal_lists(run, left, right);
  if (left.kind == Kind::map) return equal_maps(run, left, right);
  if (left.kind == Kind::optional && left.elements && right.elements)
    return are_equal(run, *left.elements, *right.elements);
  if (left.size == right.size && !run.take_reading({&left, 1})) return false;
  return std::is_eq(compare(left, right));
}

std::partial_ordering compare(const Value& left, const Value& right) {
  constexpr auto none = std::partial_ordering::unordered;
  if (is_number(left.kind) && is_number(right.kind)) return compare_numbers(left, right);
  if (left.kind != right.kind) return none;
  switch (left.kind) {
    case Kind::null: return std::partial_ordering::equivalent;
    case Kind::boolean: return left.boolean <=> right.boolean;
    case Kind::text:
    case Kind::bytes:
    case Kind::url: return left.text() <=> right.text();
    case Kind::timestamp:
      return left.integer != right.integer ? left.integer <=> right.integer
                                           : left.size <=> right.size;
    case Kind::duration: return left.integer <=> right.integer;
    case Kind::type: return left.type <=> right.type;
    case Kind::format:
    case Kind::authorizer:
    case Kind::path_check:
    case Kind::group_check:
    case Kind::resource_check:
    case Kind::decision:
    case Kind::optional:
      return left.opaque == right.opaque ? std::partial_ordering::equivalent : none;
    case Kind::ip:
    case Kind::cidr:
      return left.as<Cidr>() == right.as<Cidr>() ? std::partial_ordering::equivalent : none;
    case Kind::quantity: return left.as<Quantity>() <=> right.as<Quantity>();
    case Kind::semver: return left.as<Semver>() <=> right.as<Semver>();
    case Kind::error:
    case Kind::integer:
    case Kind::uinteger:
    case Kind::real:
    case Kind::list:
    case Kind::map:
    case Kind::dyn:
    case Kind::object:
    case Kind::variable: break;
  }
  return none;
}

}  // namespace tripod::kube::cel
