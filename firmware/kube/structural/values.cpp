#include "firmware/kube/structural/values.h"

#include <algorithm>
#include <cmath>
#include <compare>
#include <format>
#include <limits>
#include <map>

#include "firmware/kube/names.h"
#include "firmware/kube/structural/formats.h"
#include "firmware/kube/structural/walk.h"
#include "platform/base/encoding/utf8.h"
#include "platform/json/canonical.h"

namespace tripod::kube::structural {

namespace {

constexpr std::uint64_t steps_per_value = 4;
constexpr std::uint64_t steps_per_error = 64;

std::string_view found_type(const json::Value& value) {
  switch (value.kind()) {
    case boost::json::kind::null: return "null";
    case boost::json::kind::bool_: return "boolean";
    case boost::json::kind::int64: return "integer";
    case boost::json::kind::uint64:
    case boost::json::kind::double_: return "number";
    case boost::json::kind::string: return "string";
    case boost::json::kind::array: return "array";
    case boost::json::kind::object: return "object";
  }
  return {};
}

/// Nearly, for fractions are seldom exact.
bool is_whole(double number) {
  constexpr double whole_max = 9007199254740992;  // beyond it no double has a fraction
  const double rounded = std::round(number);
  return std::abs(number) <= whole_max &&
         (number == rounded || std::abs(number - rounded) < 1e-9 * std::abs(rounded));
}

bool has_type(Type type, const json::Value& value) {
  switch (type) {
    case Type::any: return false;
    case Type::object: return value.is_object();
    case Type::array: return value.is_array();
    case Type::string: return value.is_string();
    case Type::integer:
      return value.is_int64() || (value.is_double() && is_whole(value.get_double()));
    case Type::number: return value.is_number();
    case Type::boolean: return value.is_bool();
    case Type::int_or_string: return value.is_string() || has_type(Type::integer, value);
  }
  return false;
}

std::string text_of(double number) {
  return json::serialize(json::Value(number));
}

std::string_view format_of(const Schema& schema) {
  return schema.rules ? schema.rules->format : std::string_view();
}

/// "spec.size"; a member of a map that is the whole value has a dot before its name.
std::string name_of(const json::Trail& trail) {
  const json::Trail* first = &trail;
  while (first->above && first->above->above) first = first->above;
  return (first->is_map_key ? "." : "") + trail.text();
}

std::int64_t to_whole(double number) {
  constexpr double limit = 9.2e18;
  return static_cast<std::int64_t>(std::clamp(number, -limit, limit));
}

class Judge {
 public:
  Judge(std::string_view prefix, FieldErrors& errors, Budget& budget)
      : prefix_(prefix), errors_(errors), budget_(budget) {}

  /// Returns how many checks went well, as kube-openapi counts them: of alternatives that all fail,
  /// the one that came closest is told.
  int value(const Schema& schema, const json::Value& value, const json::Value* old,
            const json::Trail& trail) {
    const std::size_t before = errors_.size();
    if (errors_.is_full() || !budget_.take(steps_per_value)) return 0;
    int passed = type(schema, value, trail);
    const Rules* rules = schema.rules;
    if (!value.is_null()) {
      passed += 4;
      if (rules) passed += combinations(*rules, value, trail);
      if (value.is_string()) passed += text(rules, json::as_string(value), trail);
      if (value.is_number()) passed += number(schema, value, trail);
      if (const json::Array* list = value.if_array()) passed += array(schema, *list, old, trail);
      if (const json::Object* members = value.if_object())
        passed += object(schema, *members, old, trail);
    }
    if (rules && rules->values) one_of(*rules->values, value, trail);
    if (old && errors_.size() > before && is_unchanged(schema, value, *old))
      errors_.shorten(before);
    return passed;
  }

 private:
  FieldPath path_of(const json::Trail& trail) const {
    if (trail.above) return FieldPath(prefix_).child(trail.text());
    return prefix_.empty() ? FieldPath("<nil>") : FieldPath(prefix_);
  }
  void add(FieldError error) { budget_.take(steps_per_error + errors_.add(std::move(error)) / 4); }
  bool must_stop() const { return errors_.is_full() || budget_.is_spent(); }
  void refuse(const json::Trail& trail, const json::Value& value, std::string_view why) {
    add(invalid(path_of(trail), value, std::format("{} in body {}", name_of(trail), why)));
  }
  void refuse_type(const json::Trail& trail, std::string_view wanted, std::string_view found) {
    add({FieldErrorType::type_invalid, path_of(trail).text(), json::Value(json::String(found)),
         std::format("{} in body must be of type {}: {}", name_of(trail), wanted,
                     go_quote(found))});
  }
  /// Of the object as a whole: Kubernetes names no field.
  void refuse_whole(std::string_view why) { add(invalid(path_of({}), "", why)); }

  int type(const Schema& schema, const json::Value& value, const json::Trail& trail) {
    const std::string_view format = format_of(schema);
    if (value.is_null()) {
      if (schema.type == Type::any || schema.nullable) return 1;
      refuse_type(trail, name_of(schema.type), "null");
      return 0;
    }
    if (schema.type == Type::any && format.empty()) return 0;
    if (has_type(schema.type, value)) return 2;
    // To kube-openapi a format may be that of a text or of a list, whatever the type.
    const bool may_have_format = value.is_string() || value.is_array();
    const bool is_numeric = schema.type == Type::integer || schema.type == Type::number ||
                            schema.type == Type::int_or_string;
    if (!format.empty() && !may_have_format) {
      refuse_type(trail, format, value.is_int64() ? "int64" : value.is_number() ? "float64" : "");
    } else if (format.empty() || is_numeric) {
      refuse_type(trail, name_of(schema.type), found_type(value));
    } else {
      return 2;
    }
    return 1;
  }

  /// What is wrong by one of several schemas for the same value.
  struct Outcome {
    FieldErrors errors;
    int passed = 0;
  };
  Outcome outcome_of(const Schema& schema, const json::Value& value, const json::Trail& trail) {
    Outcome outcome;
    outcome.passed = Judge(prefix_, outcome.errors, budget_).value(schema, value, nullptr, trail);
    return outcome;
  }
  int take(Outcome outcome) {
    for (FieldError& error : outcome.errors) add(std::move(error));
    return outcome.passed;
  }

  int combinations(const Rules& rules, const json::Value& value, const json::Trail& trail) {
    int passed = 0;
    /// How many are valid, at most `count_max`. The outcome is the first valid one, or the closest.
    const auto count_valid = [&](std::span<const Schema* const> schemas, std::size_t count_max,
                                 Outcome& told) {
      std::size_t valid = 0;
      told.passed = -1;
      for (const Schema* one : schemas) {
        if (must_stop()) break;
        Outcome outcome = outcome_of(*one, value, trail);
        const bool is_valid = outcome.errors.empty();
        if (is_valid ? valid == 0 : valid == 0 && outcome.passed > told.passed)
          told = std::move(outcome);
        if (is_valid && ++valid == count_max) break;
      }
      return valid;
    };
    Outcome told;
    const auto name = [&trail] { return go_quote(name_of(trail)); };
    if (!rules.any_of.empty()) {
      if (count_valid(rules.any_of, 1, told) == 0)
        refuse_whole(std::format("{} must validate at least one schema (anyOf)", name()));
      passed += take(std::move(told));
    }
    if (!rules.one_of.empty()) {
      const std::size_t valid = count_valid(rules.one_of, rules.one_of.size(), told = {});
      if (valid != 1) {
        refuse_whole(
            std::format("{} must validate one and only one schema (oneOf). Found {}", name(),
                        valid == 0 ? "none valid" : std::format("{} valid alternatives", valid)));
      }
      if (valid < 2) passed += take(std::move(told));
    }
    std::size_t broken = 0;
    for (const Schema* one : rules.all_of) {
      if (must_stop()) break;
      Outcome outcome = outcome_of(*one, value, trail);
      broken += outcome.errors.empty() ? 0 : 1;
      passed += take(std::move(outcome));
    }
    if (broken > 0) {
      refuse_whole(std::format("{} must validate all the schemas (allOf){}", name(),
                               broken == rules.all_of.size() ? ". None validated" : ""));
    }
    if (rules.none_of && outcome_of(*rules.none_of, value, trail).errors.empty())
      refuse_whole(std::format("{} must not validate the schema (not)", name()));
    return passed;
  }

  int text(const Rules* rules, std::string_view text, const json::Trail& trail) {
    if (!rules || !budget_.take_bytes(text.size())) return 1;
    const auto length = static_cast<std::int64_t>(count_characters(text));
    if (rules->length_max && length > *rules->length_max) {
      add(too_long(path_of(trail), static_cast<std::size_t>(*rules->length_max)));
    } else if (rules->length_min && length < *rules->length_min) {
      refuse(trail, json::String(text),
             std::format("should be at least {} chars long", *rules->length_min));
    } else if (!rules->pattern_text.empty()) {
      pattern(rules->pattern_text, text, trail);
    }
    if (!rules->format.empty() && !budget_.take(steps_per_value + text.size() / 2)) return 1;
    const Fits fits = rules->format.empty() ? nullptr : find_format(rules->format);
    const bool is_nothing = text.empty() && rules->format == "byte";  // elsewhere that is right
    if (fits && (is_nothing || !fits(text))) refuse_type(trail, rules->format, text);
    return fits ? 2 : 1;
  }

  void pattern(std::string_view pattern, std::string_view text, const json::Trail& trail) {
    const auto compiled = budget_.pattern_for(pattern, text);
    if (compiled && !(*compiled)->matches(text))
      refuse(trail, json::String(text), std::format("should match '{}'", pattern));
    // A pattern that does not compile at all is in a definition that an earlier release stored.
    if (compiled || !budget_.pattern_for(pattern, {})) return;
    refuse(trail, json::String(text),
           std::format("cannot be checked: the pattern '{}' is too large for characters beyond "
                       "ASCII; limit the length by maxLength instead of a repeat count",
                       pattern));
  }

  /// Whether a number, which may be a bound, has room in the type. `what` is how it is called.
  bool has_room(const Schema& schema, double number, std::string_view what,
                const json::Trail& trail) {
    const std::string_view format = format_of(schema);
    bool fits = true;
    if (schema.type == Type::integer) {
      const double limit = format == "int32" ? 0x1p31 : 0x1p63;
      fits = std::trunc(number) == number && number >= -limit && number <= limit &&
             (format != "int32" || number < limit);
    } else if (schema.type == Type::number && format == "float") {
      fits = std::abs(number) <= static_cast<double>(std::numeric_limits<float>::max());
    }
    if (fits) return true;
    refuse_whole(
        std::format("{} value must be of type {} {} in {}", what, name_of(schema.type),
                    format.empty() ? "(default format)" : std::format("with format {}", format),
                    name_of(trail)));
    return false;
  }

  int number(const Schema& schema, const json::Value& value, const json::Trail& trail) {
    const auto number = value.to_number<double>();
    has_room(schema, number, "Checked", trail);
    const Rules* rules = schema.rules;
    if (rules && rules->multiple_of) {
      const bool as_whole =
          has_room(schema, *rules->multiple_of, "MultipleOf", trail) && value.is_int64();
      const double factor = as_whole ? std::trunc(*rules->multiple_of) : *rules->multiple_of;
      if (factor <= 0) {
        add(invalid(path_of(trail), json::Value(factor),
                    std::format("factor MultipleOf declared for {} must be positive: {}",
                                name_of(trail), text_of(factor))));
      } else if (as_whole ? value.get_int64() % to_whole(factor) != 0
                          : !is_whole(factor < 1 ? 1 / factor * number : number / factor)) {
        refuse(trail, value, "should be a multiple of " + text_of(factor));
      }
    }
    if (rules && rules->maximum) bound(schema, *rules->maximum, true, value, trail);
    if (rules && rules->minimum) bound(schema, *rules->minimum, false, value, trail);
    return 2;
  }

  void bound(const Schema& schema, const Bound& bound, bool is_upper, const json::Value& value,
             const json::Trail& trail) {
    const bool as_whole =
        has_room(schema, bound.value, is_upper ? "Maximum boundary" : "Minimum boundary", trail) &&
        value.is_int64();
    const double limit = as_whole ? std::trunc(bound.value) : bound.value;
    const auto number = value.to_number<double>();
    const auto order =
        as_whole ? std::partial_ordering(value.get_int64() <=> to_whole(limit)) : number <=> limit;
    const bool is_beyond = is_upper ? order > 0 : order < 0;
    if (!is_beyond && !(bound.exclusive && order == 0)) return;
    refuse(trail, value,
           std::format("should be {} than {}{}", is_upper ? "less" : "greater",
                       bound.exclusive ? "" : "or equal to ", text_of(limit)));
  }

  void one_of(const json::Array& values, const json::Value& value, const json::Trail& trail) {
    constexpr std::size_t bytes_per_step = 32;
    const std::size_t bytes = text_bytes_min(value);
    const std::uint64_t each = 1 + (value.is_structured() ? bytes : bytes / bytes_per_step);
    for (const json::Value& one : values) {
      if (!budget_.take(each) || (!value.is_null() && json::equal(one, value))) return;
    }
    std::vector<std::string> texts;
    for (const json::Value& one : values)
      texts.push_back(one.is_string() ? std::string(json::as_string(one)) : json::serialize(one));
    add(not_supported(path_of(trail), value,
                      std::vector<std::string_view>(texts.begin(), texts.end())));
  }

  int array(const Schema& schema, const json::Array& list, const json::Value* old,
            const json::Trail& trail) {
    int passed = 2;
    if (schema.items) {
      const Elements before(schema, old);
      for (std::size_t i = 0; i < list.size() && !must_stop(); ++i) {
        passed += value(*schema.items, list[i], before.find(list[i]),
                        {.above = &trail, .index = static_cast<std::ptrdiff_t>(i)});
      }
    }
    const Rules* rules = schema.rules;
    const auto size = static_cast<std::int64_t>(list.size());
    if (rules && rules->items_min && size < *rules->items_min)
      refuse(trail, size, std::format("should have at least {} items", *rules->items_min));
    if (rules && rules->items_max && size > *rules->items_max)
      add(too_many(path_of(trail), list.size(), static_cast<std::size_t>(*rules->items_max)));
    return passed;
  }

  int object(const Schema& schema, const json::Object& members, const json::Value* old,
             const json::Trail& trail) {
    int passed = 1;
    const Rules* rules = schema.rules;
    const auto size = static_cast<std::int64_t>(members.size());
    if (rules && rules->members_min && size < *rules->members_min)
      refuse(trail, size, std::format("should have at least {} properties", *rules->members_min));
    if (rules && rules->members_max && size > *rules->members_max)
      add(too_many(path_of(trail), members.size(), static_cast<std::size_t>(*rules->members_max)));
    for (const auto& [key, member] : members) {
      if (errors_.is_full() || !budget_.take(2)) break;
      const Schema* known = schema.find(key);
      const json::Trail here{.above = &trail, .key = key, .is_map_key = known == schema.others};
      if (known) {
        // The stored object was converted, so its type says nothing about what was checked.
        const bool is_type =
            !trail.above && prefix_.empty() && (key == "apiVersion" || key == "kind");
        const json::Value* before =
            old && !is_type ? json::find(*old, std::string_view(key)) : nullptr;
        passed += value(*known, member, before, here);
      } else if (schema.refuses_keys) {
        add(invalid(path_of(trail), std::string_view(key),
                    std::format("{} in body is a forbidden property", name_of(here))));
      }
    }
    if (!rules) return passed;
    for (std::string_view key : rules->required) {
      if (errors_.is_full() || !budget_.take(1 + key.size() / 16)) break;
      if (!members.contains(key)) add(required(path_of({.above = &trail, .key = key})));
    }
    return passed;
  }

  std::string_view prefix_;
  ErrorList errors_;
  Budget& budget_;
};

void check_list(const Schema& schema, const json::Array& list, const json::Trail& trail,
                ErrorList& errors, Budget& budget) {
  const bool is_map = schema.list_type == schema::ListType::map;
  if (!is_map && schema.list_type != schema::ListType::set) return;
  const auto path_at = [&trail](std::size_t i) {
    return path_of({.above = &trail, .index = static_cast<std::ptrdiff_t>(i)});
  };
  for (std::size_t i = 0; is_map && i < list.size(); ++i) {
    if (list[i].is_object() || list[i].is_null()) continue;
    errors.add(invalid(path_at(i), list[i], "must be an object for an array of list-type map"));
    return;
  }
  std::map<std::string, int> seen;
  for (std::size_t i = 0; i < list.size() && !errors.is_full(); ++i) {
    json::Object keys;
    for (std::string_view key : schema.list_map_keys) {
      if (!budget.take(1 + key.size() / 16)) return;
      if (const json::Value* value = json::find(list[i], key)) keys[key] = *value;
    }
    const json::Value identity = is_map ? json::Value(std::move(keys)) : list[i];
    std::string text;
    json::append_canonical(text, identity);
    if (++seen[text] == 2) errors.add(duplicate(path_at(i), identity));
  }
}

void check_lists_below(const Schema& schema, const json::Value& value, const json::Trail& trail,
                       ErrorList& errors, Budget& budget) {
  if (!schema.has_keyed_lists || errors.is_full() || budget.is_spent()) return;
  if (const json::Object* members = value.if_object()) {
    for (const auto& [key, member] : *members) {
      const Schema* known = schema.find(key);
      const json::Trail here{.above = &trail, .key = key, .is_map_key = known == schema.others};
      if (known) check_lists_below(*known, member, here, errors, budget);
    }
  } else if (const json::Array* list = value.if_array()) {
    check_list(schema, *list, trail, errors, budget);
    std::ptrdiff_t index = 0;
    for (const json::Value& element : *list) {
      const json::Trail here{.above = &trail, .index = index++};
      if (schema.items) check_lists_below(*schema.items, element, here, errors, budget);
    }
  }
}

FieldError too_much_work(std::string_view prefix) {
  return forbidden(prefix.empty() ? "<nil>" : prefix,
                   "validation against the schema takes too many steps; make the object smaller, "
                   "or simplify the schema's allOf, anyOf, oneOf, enum and pattern");
}

FieldErrors list_errors_of(const Schema& root, const json::Value& object) {
  FieldErrors found;
  ErrorList list(found);
  Budget budget;
  check_lists_below(root, object, json::Trail{}, list, budget);
  if (budget.is_spent()) found.push_back(too_much_work({}));
  return found;
}

}  // namespace

void check_values(const Schema& schema, const json::Value& value, const json::Value* old,
                  std::string_view prefix, FieldErrors& errors, Budget& budget) {
  const std::size_t before = errors.size();
  Judge(prefix, errors, budget).value(schema, value, old, json::Trail{});
  if (!budget.is_spent()) return;
  // Alternatives that were not looked at to their end may have been taken for valid.
  errors.resize(before);
  const bool is_root = prefix.empty();
  if (is_root ? !changes_only_metadata(value, old) : !old || !json::equal(value, *old))
    errors.push_back(too_much_work(prefix));
}

void check_values(const Schema& schema, const json::Value& value, const json::Value* old,
                  std::string_view prefix, FieldErrors& errors) {
  Budget budget;
  check_values(schema, value, old, prefix, errors, budget);
}

void check_lists(const Schema& root, const json::Value& object, const json::Value* old,
                 FieldErrors& errors) {
  const FieldErrors found = list_errors_of(root, object);
  if (found.empty() || (old && !list_errors_of(root, *old).empty())) return;
  errors.insert(errors.end(), found.begin(), found.end());
}

}  // namespace tripod::kube::structural
