#include "firmware/kube/defaults/defaults.h"

#include "firmware/kube/decode/decode.h"
#include "firmware/kube/defaults/hooks.h"
#include "firmware/kube/structural/shape.h"
#include "firmware/kube/values/quantity.h"
#include "platform/base/check.h"
#include "platform/json/member.h"

namespace tripod::kube {

namespace defaults {

json::Object& fill_object(json::Object& object, std::string_view key) {
  json::Value& slot = object[key];
  if (!slot.is_object()) slot.emplace_object();
  return slot.get_object();
}

std::string_view text_at(const json::Object& object, std::string_view key) {
  const json::Value* value = object.if_contains(key);
  return value ? json::as_string(*value) : std::string_view();
}

namespace {

/// By the place of the type among all.
std::vector<Hook> find_hooks() {
  const std::span<const schema::Type> types = schema::all_types();
  std::vector<Hook> found(types.size(), nullptr);
  for (auto hooks : {pod_hooks(), core_hooks(), workload_hooks(), group_hooks()}) {
    for (const HookEntry& entry : hooks) {
      for (std::size_t i = 0; i < types.size(); ++i) {
        if (types[i].name == entry.type && types[i].package->group == entry.group)
          found[i] = entry.hook;
      }
    }
  }
  return found;
}

Hook hook_of(const schema::Type& type) {
  static const std::vector<Hook> hooks = find_hooks();
  if (type.structure) return nullptr;  // of a custom kind
  const auto place = static_cast<std::size_t>(&type - schema::all_types().data());
  return place < hooks.size() ? hooks[place] : nullptr;
}

/// To Go an empty text is none.
void fill_constant(json::Object& object, std::string_view name, std::string_view json_text) {
  const json::Value* present = json::member_of(object, name);
  if (present && !(present->is_string() && present->get_string().empty())) return;
  if (json_text.starts_with('"') && !json_text.contains('\\')) {
    object[name] = json_text.substr(1, json_text.size() - 2);
    return;
  }
  auto value = json::parse(json_text);
  CHECK(value.has_value(), name);
  object[name] = std::move(*value);
}

/// A default says nothing when it is the zero value, and that is left out of the text.
bool has_default(const schema::Field& field) {
  const std::string_view text = field.extra ? field.extra->default_json : std::string_view();
  const bool is_zero = text == "\"\"" || text == "0" || text == "false";
  return !text.empty() && !(is_zero && field.omit_empty && !field.pointer);
}

/// Go writes the zero value of what is neither a pointer nor left out when it is empty; objects,
/// quantities and numbers that may be names never are.
void fill_zero(const schema::Field& field, json::Object& object) {
  using schema::Kind;
  const bool always = field.kind == Kind::object || field.kind == Kind::quantity ||
                      field.kind == Kind::int_or_string;
  if (field.pointer || field.container != schema::Container::single) return;
  if (field.omit_empty && !always) return;
  if (const json::Value* present = json::member_of(object, field.name);
      present && !present->is_null())
    return;
  if (json::Value zero = zero_of(field.kind); !zero.is_null()) object[field.name] = std::move(zero);
}

/// The core group's lists of resources count in thousandths, rounded up.
void round_up(json::Value& amounts) {
  if (!amounts.is_object()) return;
  for (auto& [name, value] : amounts.get_object()) {
    const std::string_view text = json::as_string(value);
    if (text.find_first_of("un.-") == text.npos) continue;
    const auto amount = Quantity::parse(text);
    if (!amount || amount->is_whole() || amount->is_negative() ||
        amount->milli_value() == INT64_MAX)
      continue;
    const Quantity rounded = Quantity::from_milli(amount->milli_value(), amount->format());
    if (rounded != *amount) value = rounded.to_string();
  }
}

void apply(const schema::Type& type, json::Object& object);

void apply_below(const schema::Field& field, json::Value& value) {
  if (field.is_list() && value.is_array()) {
    for (json::Value& element : value.get_array()) {
      if (element.is_object()) apply(*field.type, element.get_object());
    }
  } else if (field.is_map() && value.is_object()) {
    for (auto& [key, element] : value.get_object()) {
      if (element.is_object()) apply(*field.type, element.get_object());
    }
  } else if (field.is_object() && value.is_object()) {
    apply(*field.type, value.get_object());
  }
}

void apply(const schema::Type& type, json::Object& object) {
  if (Hook hook = hook_of(type)) hook(object);
  for (const schema::Rule& rule : schema::rules_of(type)) {
    if (rule.check == schema::Check::fallback) fill_constant(object, rule.field, rule.text);
  }
  for (const schema::Field& field : type.fields) {
    if (field.inlined) {
      apply(*field.type, object);
      continue;
    }
    if (has_default(field)) fill_constant(object, field.name, field.extra->default_json);
    fill_zero(field, object);
    if (field.kind == schema::Kind::quantity && field.is_map() && type.package->group.empty()) {
      if (json::Value* amounts = json::member_of(object, field.name)) round_up(*amounts);
    }
    if (json::Value* present = field.type ? json::member_of(object, field.name) : nullptr)
      apply_below(field, *present);
  }
}

}  // namespace
}  // namespace defaults

void apply_defaults(const schema::Type& type, json::Value& object) {
  if (object.is_object()) defaults::apply(type, object.get_object());
  if (type.structure) structural::fill_defaults(*type.structure->root, object);
}

}  // namespace tripod::kube
