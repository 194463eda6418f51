#include "firmware/kube/validation/rules.h"

#include <format>

#include "firmware/kube/values/quantity.h"

namespace tripod::kube::validation {

bool Scope::has(std::string_view key) const {
  const json::Value* found = find(key);
  return found && !found->is_null();
}

void Scope::check(std::string_view key, const Complaints& complaints) const {
  for (const std::string& complaint : complaints)
    add(invalid(path.child(key), text(key), complaint));
}

void Scope::check_own(const Complaints& complaints) const {
  for (const std::string& complaint : complaints) add(invalid(path, value, complaint));
}

bool Scope::require(std::string_view key, std::string_view detail) const {
  const json::Value* found = find(key);
  const bool there =
      found && !found->is_null() && !(found->is_string() && found->get_string().empty());
  if (!there) add(required(path.child(key), detail));
  return there;
}

void Scope::one_of(std::string_view key, std::initializer_list<std::string_view> supported) const {
  const std::string_view found = text(key);
  if (!found.empty() && std::ranges::find(supported, found) == supported.end()) {
    add(not_supported(path.child(key), found, supported));
  }
}

void check_what_is_new(const Scope& object, const json::Value* old, void (*check)(const Scope&)) {
  FieldErrors found, known;
  check({object.value, object.path, found});
  // Behind a full list there may be anything.
  if (old && !found.empty() && found.size() < errors_max) check({*old, object.path, known});
  for (FieldError& error : found) {
    const auto is_same = [&error](const FieldError& other) {
      return other.field == error.field && other.type == error.type &&
             other.detail == error.detail && json::equal(other.value, error.value);
    };
    // What was too long may have grown.
    if (error.type == FieldErrorType::too_long || std::ranges::none_of(known, is_same))
      object.add(std::move(error));
  }
}

void Scope::non_negative(std::string_view key) const {
  const auto number = json::get_int(value, key);
  if (number && *number < 0) add(invalid(path.child(key), *number, non_negative_wording));
}

void Scope::in_range(std::string_view key, std::int64_t low, std::int64_t high) const {
  const auto number = json::get_int(value, key);
  if (number && (*number < low || *number > high)) {
    add(invalid(path.child(key), *number,
                std::format("must be between {} and {}, inclusive", low, high)));
  }
}

void check_port(const Scope& scope, std::string_view key) {
  const json::Value* port = scope.find(key);
  if (port && port->is_string()) {
    scope.check(key, check_port_name(json::as_string(*port)));
    return;
  }
  const std::int64_t number = port ? json::as_int(*port).value_or(0) : 0;
  for (const std::string& complaint : check_port_number(number)) {
    scope.add(invalid(scope.path.child(key), number, complaint));
  }
}

namespace {

/// The number of a percentage; -1 when it is none.
std::int64_t percent_of(const json::Value& value) {
  if (!check_percent(json::as_string(value)).empty()) return -1;
  std::int64_t percent = 0;
  for (char c : json::as_string(value)) {
    if (c == '%' || percent > 1000) break;
    percent = percent * 10 + (c - '0');
  }
  return percent;
}

}  // namespace

bool is_none(const json::Value* count_or_percent) {
  return !count_or_percent || json::as_int(*count_or_percent) == 0 ||
         percent_of(*count_or_percent) == 0;
}

void check_quantity(const Scope& scope, std::string_view key) {
  auto amount = Quantity::parse(scope.text(key));
  if (amount && amount->is_negative())
    scope.add(invalid(scope.path.child(key), scope.text(key), non_negative_wording));
}

void check_count_or_percent(const Scope& scope, std::string_view key, bool is_share) {
  const json::Value* value = scope.find(key);
  if (!value) return;
  if (value->is_string()) {
    scope.check(key, check_percent(json::as_string(*value)));
    if (is_share && percent_of(*value) > 100)
      scope.add(invalid(scope.path.child(key), *value, "must not be greater than 100%"));
  } else {
    scope.non_negative(key);
  }
}

void check_immutable(const Scope& scope, const json::Value& old, std::string_view key) {
  const json::Value* now = scope.find(key);
  if (!json::equal_semantic(now, json::find(old, key))) {
    scope.add(invalid(scope.path.child(key), now ? *now : json::Value(), immutable_wording));
  }
}

void check_conditions(const Scope& owner) {
  std::set<std::string_view> types;
  owner.each("conditions", [&types](const Scope& condition, std::size_t) {
    const std::string_view type = condition.text("type");
    if (!types.insert(type).second) condition.add(duplicate(condition.path.child("type"), type));
    condition.check("type", check_qualified_name(type));
    if (condition.require("status")) condition.one_of("status", {"False", "True", "Unknown"});
    condition.non_negative("observedGeneration");
    condition.require("lastTransitionTime");
    condition.require("reason");
  });
}

void check_labels_of(const Scope& scope, std::string_view key) {
  validate_labels(scope.find(key), scope.path.child(key), scope.errors);
}

void check_lone_wildcard(const Scope& scope, std::string_view key, std::string_view what) {
  const json::Array* list = json::get_array(scope.value, key);
  if (!list || list->size() < 2) return;
  const auto is_wildcard = [](const json::Value& one) { return json::as_string(one) == "*"; };
  if (std::ranges::any_of(*list, is_wildcard)) {
    scope.add(invalid(scope.path.child(key), json::Value(*list),
                      std::format("if '*' is present, must not specify other {}", what)));
  }
}

}  // namespace tripod::kube::validation
