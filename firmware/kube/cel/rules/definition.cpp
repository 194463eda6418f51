// Rules as their definition has them: read, compiled, judged.

#include <algorithm>
#include <format>
#include <functional>
#include <optional>

#include "firmware/kube/cel/compile/estimate.h"
#include "firmware/kube/cel/rules/rules.h"
#include "firmware/kube/structural/sources.h"
#include "platform/base/text.h"

namespace tripod::kube::cel {

namespace {

constexpr std::string_view key_of_rules = "x-kubernetes-validations";
constexpr std::size_t errors_max = 256;

bool has_line_ends(std::string_view text) {
  return text.find_first_of("\r\n") != text.npos;
}

/// "'a\'b'" without its quotes; takes it off `rest`.
std::optional<std::string> take_quoted(std::string_view& rest) {
  constexpr std::string_view names = "abfnrtv'\\", values = "\a\b\f\n\r\t\v'\\";
  if (!rest.starts_with('\'')) return std::nullopt;
  std::string plain;
  for (std::size_t i = 1; i < rest.size(); ++i) {
    if (rest[i] == '\'') {
      rest.remove_prefix(i + 1);
      return plain;
    }
    if (rest[i] != '\\') {
      plain += rest[i];
      continue;
    }
    const std::size_t known = ++i < rest.size() ? names.find(rest[i]) : names.npos;
    if (known == names.npos) return std::nullopt;
    plain += values[known];
  }
  return std::nullopt;
}

/// ".spec['a.b']" -> "spec.a.b", when there is such a field.
std::optional<std::string> read_path(std::string_view text, const Schema& root) {
  const Schema* schema = &root;
  FieldPath path;
  while (!text.empty()) {
    const bool is_plain = text[0] == '.';
    if (!is_plain && text[0] != '[') return std::nullopt;
    text.remove_prefix(1);
    std::optional<std::string> name;
    if (is_plain) {
      const std::size_t end = std::min(text.find_first_of(".[]"), text.size());
      name = std::string(text.substr(0, end));
      text.remove_prefix(end);
    } else {
      name = take_quoted(text);
      if (!text.starts_with(']')) return std::nullopt;
      text.remove_prefix(1);
    }
    if (!name) return std::nullopt;
    const bool is_field = !schema->properties.empty();
    schema = schema->find(*name);
    if (!schema) return std::nullopt;
    path = is_field ? path.child(*name) : path.key(*name);
  }
  return path.text();
}

/// What a rule says of itself, beside its expressions.
void check_texts(const json::Value& rule, bool is_readable, const Schema& schema,
                 const FieldPath& path, FieldErrors& errors) {
  const std::string_view text = trim(json::get_string(rule, "rule"));
  const std::string_view message = json::get_string(rule, "message");
  const std::string_view field = json::get_string(rule, "fieldPath");
  const std::string_view reason = json::get_string(rule, "reason");
  const auto is_blank = [](std::string_view value) {
    return !value.empty() && trim(value).empty();
  };
  if (text.empty()) {
    errors.push_back(required(path.child("rule"), "rule is not specified"));
  } else if (is_blank(message)) {
    errors.push_back(invalid(path.child("message"), message, "must be non-empty if specified"));
  } else if (has_line_ends(trim(message))) {
    errors.push_back(invalid(path.child("message"), message, "must not contain line breaks"));
  } else if (has_line_ends(text) && message.empty()) {
    errors.push_back(
        required(path.child("message"), "message must be specified if rule contains line breaks"));
  }
  if (is_blank(json::get_string(rule, "messageExpression"))) {
    errors.push_back(required(path.child("messageExpression"),
                              "messageExpression must be non-empty if specified"));
  }
  static const std::vector<std::string_view> reasons = {
      "FieldValueDuplicate", "FieldValueForbidden", "FieldValueInvalid", "FieldValueRequired"};
  if (!reason.empty() && std::ranges::find(reasons, reason) == reasons.end())
    errors.push_back(not_supported(path.child("reason"), reason, reasons));
  if (is_blank(field))
    errors.push_back(invalid(path.child("fieldPath"), field, "must be non-empty if specified"));
  if (has_line_ends(field))
    errors.push_back(invalid(path.child("fieldPath"), field, "must not contain line breaks"));
  if (!field.empty() && is_readable && !read_path(field, schema))
    errors.push_back(invalid(path.child("fieldPath"), field, "must be a valid path"));
}

/// How kube-apiserver shows a rule.
json::Value shown(const json::Value& rule) {
  const auto member = [&rule](std::string_view key, const json::Value& none) {
    const json::Value* value = json::find(rule, key);
    return value ? *value : none;
  };
  return json::Object{{"Rule", member("rule", "")},
                      {"Message", member("message", "")},
                      {"MessageExpression", member("messageExpression", "")},
                      {"Reason", member("reason", nullptr)},
                      {"FieldPath", member("fieldPath", "")},
                      {"OptionalOldSelf", member("optionalOldSelf", nullptr)}};
}

struct Compiled {
  std::unique_ptr<const Program> program;
  std::string problem;
};

Compiled compile_one(std::string_view text, Kind wanted, const Schema& schema, bool old_is_optional,
                     Budget& budget) {
  const Declaration variables[] = {
      {.name = "self", .schema = &schema},
      {.name = "oldSelf", .schema = &schema, .is_optional = old_is_optional}};
  auto program = Program::compile(text, variables, false, &budget);
  if (!program) return {nullptr, program.error()};
  if ((*program)->result() != wanted) {
    return {nullptr, wanted == Kind::boolean ? "cel expression must evaluate to a bool"
                                             : "must evaluate to a string"};
  }
  return {std::move(*program), {}};
}

constexpr std::uint64_t rule_cost_max = 10'000'000;
constexpr std::uint64_t schema_cost_max = 100'000'000;

/// Where a schema lies.
struct Place {
  FieldPath path;
  /// The closest one above of which nobody can tell which value was there before.
  std::string loose = {};
  /// How many such values one object may have; nothing: as many as fit into a request.
  std::optional<std::uint64_t> count = 1;
};

std::string too_expensive(std::string_view what, std::uint64_t cost, std::uint64_t cost_max) {
  const double times = static_cast<double>(cost) / static_cast<double>(cost_max);
  const std::string factor = times > 100   ? "more than 100x"
                             : times < 1.5 ? std::format("{:.6f}x", times)
                                           : std::format("{:.1f}x", times);
  return std::format(
      "{} exceeds budget by factor of {} (try simplifying the rule, or adding maxItems, "
      "maxProperties, and maxLength where arrays, maps, and strings are declared)",
      what, factor);
}

/// Whether one of them is about the value that lies there, or a part of it.
bool concern(std::span<const FieldError> errors, const FieldPath& path) {
  return std::ranges::any_of(errors, [at = path.text()](const FieldError& error) {
    const std::string_view found = error.field;
    return found.starts_with(at) &&
           (found.size() == at.size() || found[at.size()] == '.' || found[at.size()] == '[');
  });
}

class RuleChecker {
 public:
  /// `errors` has what else is wrong with the schema: around that no rule is compiled.
  explicit RuleChecker(FieldErrors& errors) : errors_(errors), known_(errors.size()) {}

  void check(const json::Value& source, const Schema& schema, const Place& place) {
    const json::Array* rules = json::get_array(source, key_of_rules);
    if (rules && !concern(std::span(errors_).first(known_), place.path)) {
      for (std::size_t i = 0; i < rules->size() && !must_stop(); ++i)
        check_rule((*rules)[i], schema, place, place.path.child(key_of_rules).index(i));
    }
    if (const json::Object* members = json::get_object(source, "properties")) {
      for (const auto& [name, member] : *members) {
        if (const Schema* known = schema.find(name))
          check(member, *known, below(place, place.path.child("properties").key(name), 1));
      }
    }
    const structural::Rules* bounds = schema.rules;
    if (const json::Value* items = json::find(source, "items"); items && schema.items) {
      Place inner =
          below(place, place.path.child("items"), bounds ? bounds->items_max : std::nullopt);
      if (schema.list_type != schema::ListType::map && inner.loose.empty())
        inner.loose = place.path.text();
      check(*items, *schema.items, inner);
    }
    if (const json::Value* others = json::find(source, "additionalProperties");
        others && schema.others)
      check(*others, *schema.others,
            below(place, place.path.child("additionalProperties"),
                  bounds ? bounds->members_max : std::nullopt));
  }

  /// What all rules cost together.
  void end(const FieldPath& path) {
    if (total_ <= schema_cost_max) return;
    std::ranges::stable_sort(expensive_, std::greater(), &Expensive::cost);
    constexpr std::size_t told_max = 4;
    for (std::size_t i = 0; i < std::min(told_max, expensive_.size()); ++i) {
      errors_.push_back(forbidden(expensive_[i].path,
                                  "contributed to estimated rule cost total exceeding cost limit "
                                  "for entire OpenAPIv3 schema"));
    }
    errors_.push_back(forbidden(
        path, too_expensive("x-kubernetes-validations estimated rule cost total for entire "
                            "OpenAPIv3 schema",
                            total_, schema_cost_max)));
  }

 private:
  struct Expensive {
    FieldPath path;
    std::uint64_t cost;
  };

  bool must_stop() const { return errors_.size() >= errors_max || budget_.is_spent(); }

  static Place below(const Place& place, FieldPath path, std::optional<std::int64_t> count) {
    Place inner{.path = std::move(path), .loose = place.loose, .count = std::nullopt};
    if (place.count && count)
      inner.count =
          multiply(*place.count, static_cast<std::uint64_t>(std::max<std::int64_t>(*count, 0)));
    return inner;
  }

  void count_cost(std::string_view what, std::uint64_t cost, const FieldPath& path) {
    if (cost > rule_cost_max)
      errors_.push_back(forbidden(path, too_expensive(what, cost, rule_cost_max)));
    total_ = add_up(total_, cost);
    if (cost >= schema_cost_max / 100) expensive_.push_back({path, cost});
  }

  void check_rule(const json::Value& source, const Schema& schema, const Place& place,
                  const FieldPath& path) {
    const Rule rule = compile_rule(source, schema, budget_);
    if (!rule.program) {
      errors_.push_back(invalid(path.child("rule"), shown(source), rule.problem));
      return;
    }
    count_cost("estimated rule cost",
               multiply(rule.program->cost_max(), place.count.value_or(count_max(schema))),
               path.child("rule"));
    if (!rule.problem.empty()) {
      errors_.push_back(invalid(path.child("messageExpression"), shown(source),
                                "messageExpression " + rule.problem));
    } else if (rule.message_program) {
      count_cost("estimated messageExpression cost", rule.message_program->cost_max(),
                 path.child("messageExpression"));
    }
    check_old(source, rule, place, path);
  }

  void check_old(const json::Value& source, const Rule& rule, const Place& place,
                 const FieldPath& path) {
    const json::Value* optional = json::find(source, "optionalOldSelf");
    if (rule.uses_old && !place.loose.empty()) {
      errors_.push_back(invalid(
          path.child("rule"), rule.text,
          std::format(
              "oldSelf cannot be used on the uncorrelatable portion of the schema within {}",
              place.loose)));
    } else if (!rule.uses_old && optional && !optional->is_null()) {
      errors_.push_back(invalid(path.child("optionalOldSelf"), *optional,
                                "may not be set if oldSelf is not used in rule"));
    }
  }

  FieldErrors& errors_;
  std::size_t known_;
  Budget budget_;  // as much as the rules have when the kind is served
  std::uint64_t total_ = 0;
  std::vector<Expensive> expensive_;
};

/// visit(source, schema, path) for a schema and all below it.
template <typename Visit>
void each_schema(const json::Value& source, const Schema& schema, const FieldPath& path,
                 const Visit& visit) {
  visit(source, schema, path);
  if (const json::Object* members = json::get_object(source, "properties")) {
    for (const auto& [name, member] : *members) {
      if (const Schema* known = schema.find(name))
        each_schema(member, *known, path.child("properties").key(name), visit);
    }
  }
  if (const json::Value* items = json::find(source, "items"); items && schema.items)
    each_schema(*items, *schema.items, path.child("items"), visit);
  if (const json::Value* others = json::find(source, "additionalProperties");
      others && schema.others)
    each_schema(*others, *schema.others, path.child("additionalProperties"), visit);
  const structural::Rules* rules = schema.rules;
  if (!rules) return;
  for (const auto& [key, parts] :
       {std::pair{"allOf", rules->all_of}, std::pair{"anyOf", rules->any_of},
        std::pair{"oneOf", rules->one_of}}) {
    for (std::size_t i = 0; i < parts.size(); ++i)
      each_schema((*json::get_array(source, key))[i], *parts[i], path.child(key).index(i), visit);
  }
  if (rules->none_of)
    each_schema(*json::find(source, "not"), *rules->none_of, path.child("not"), visit);
}

/// A default, which lies at `here`, is a value that its rules allow.
void check_default(const json::Value& source, const Schema& schema, const FieldPath& here,
                   FieldErrors& errors, Budget& budget) {
  const auto tree = RuleTree::compile(source, schema, budget);
  if (!tree) return;
  FieldErrors found;
  tree->check(*schema.fallback, schema.fallback, found, budget);
  if (found.empty()) tree->check(*schema.fallback, nullptr, found, budget);
  for (FieldError& error : found) {
    error.field = error.field == "<nil>"         ? here.text()
                  : error.field.starts_with('[') ? here.text() + error.field
                                                 : here.child(error.field).text();
    errors.push_back(std::move(error));
  }
}

/// Of a schema and all below it, but for the values of maps, which have none. False when one of
/// them does not fit, whoever found that.
bool check_defaults(const json::Value& source, const Schema& schema, const FieldPath& path,
                    FieldErrors& errors, Budget& budget) {
  if (errors.size() >= errors_max) return false;
  bool all_fit = true;
  if (schema.fallback) {
    const FieldPath here = path.child("default");
    if (!concern(errors, here)) check_default(source, schema, here, errors, budget);
    all_fit = !concern(errors, here);
  }
  for (const structural::Property& property : schema.properties) {
    const json::Value& member = *json::find(source, "properties", property.name);
    const FieldPath there = path.child("properties").key(property.name);
    all_fit = check_defaults(member, *property.schema, there, errors, budget) && all_fit;
  }
  if (!schema.items) return all_fit;
  return check_defaults(*json::find(source, "items"), *schema.items, path.child("items"), errors,
                        budget) &&
         all_fit;
}

}  // namespace

Rule compile_rule(const json::Value& source, const Schema& schema, Budget& budget) {
  Rule rule;
  rule.text = json::get_string(source, "rule");
  rule.is_blank = trim(rule.text).empty();
  rule.message = json::get_string(source, "message");
  rule.reason = json::get_string(source, "reason");
  rule.old_is_optional = json::get_bool(source, "optionalOldSelf");
  rule.field_path = read_path(json::get_string(source, "fieldPath"), schema).value_or("");
  Compiled compiled = compile_one(rule.text, Kind::boolean, schema, rule.old_is_optional, budget);
  rule.program = std::move(compiled.program);
  rule.problem = std::move(compiled.problem);
  if (rule.problem.starts_with("instantiation")) rule.problem.insert(0, "program ");
  if (!rule.program) return rule;
  rule.uses_old = rule.program->uses("oldSelf");
  if (const std::string_view text = json::get_string(source, "messageExpression"); !text.empty()) {
    compiled = compile_one(text, Kind::text, schema, rule.old_is_optional, budget);
    rule.message_program = std::move(compiled.program);
    rule.problem = std::move(compiled.problem);
  }
  return rule;
}

void check_rules(const json::Value& source, const Schema& schema, const FieldPath& path,
                 bool is_structural, FieldErrors& errors) {
  if (!structural::has_short_paths(source)) return;  // check_definition says so
  each_schema(source, schema, path,
              [&errors](const json::Value& one, const Schema& known, const FieldPath& at) {
                const json::Array* rules = json::get_array(one, key_of_rules);
                if (!rules) return;
                const bool is_readable = structural::is_readable(one);
                for (std::size_t i = 0; i < rules->size() && errors.size() < errors_max; ++i)
                  check_texts((*rules)[i], is_readable, known, at.child(key_of_rules).index(i),
                              errors);
              });
  if (!is_structural) return;
  Budget of_defaults;
  if (!check_defaults(source, schema, path, errors, of_defaults)) return;
  RuleChecker checker(errors);
  checker.check(source, schema, {.path = path});
  checker.end(path);
}

}  // namespace tripod::kube::cel
