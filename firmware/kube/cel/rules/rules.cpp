#include "firmware/kube/cel/rules/rules.h"

#include <algorithm>
#include <format>
#include <optional>

#include "firmware/kube/cel/rules/policies.h"
#include "firmware/kube/structural/walk.h"
#include "platform/base/text.h"

namespace tripod::kube::cel {

namespace {

constexpr std::uint64_t call_cost_max = 1'000'000;    // of one rule
constexpr std::int64_t object_cost_max = 10'000'000;  // of all rules for one object
constexpr std::uint64_t steps_per_rule = 4;

/// The closest value above a rule that can be compared with what was there before.
struct Before {
  const Schema& schema;
  const json::Value& now;
  const json::Value& old;
  std::optional<bool> is_same = {};

  bool is_unchanged() {
    if (!is_same) is_same = structural::is_unchanged(schema, now, old);
    return *is_same;
  }
};

/// How its message calls a rule.
std::string_view name_of(const Rule& rule) {
  return trim(rule.message.empty() ? rule.text : rule.message);
}

}  // namespace

class RuleJudge {
 public:
  /// `is_lenient`: the update changes only metadata, and passes rules that cannot be evaluated for
  /// a limit which the stored object or its definition exceeds.
  RuleJudge(FieldErrors& errors, Budget& steps, bool is_lenient)
      : errors_(errors), steps_(steps), is_lenient_(is_lenient) {}

  /// `above`: null when nothing was there before.
  void value(const RuleTree& tree, const json::Value& value, const json::Value* old,
             const json::Trail& trail, Before* above = nullptr) {
    if (value.is_null()) return;
    std::optional<Before> here;
    if (old) above = &here.emplace(*tree.schema_, value, *old);
    if (!tree.rules_.empty()) rules(tree, value, old, trail, above);
    if (const json::Object* members = value.if_object()) {
      for (const auto& [key, member] : *members) {
        const RuleTree* below = member_rules(tree, key);
        if (!below || budget_ < 0) continue;
        this->value(*below, member, old ? json::find(*old, std::string_view(key)) : nullptr,
                    {.above = &trail, .key = key, .is_map_key = below == tree.others_.get()},
                    above);
      }
    }
    if (value.is_array() && tree.items_) elements(tree, value.get_array(), old, trail, above);
  }

 private:
  static const RuleTree* member_rules(const RuleTree& tree, std::string_view key) {
    const auto found = std::ranges::lower_bound(tree.properties_, key, {}, &RuleTree::Member::name);
    const bool is_known = found != tree.properties_.end() && found->name == key;
    return is_known ? found->tree.get() : tree.others_.get();
  }

  void elements(const RuleTree& tree, const json::Array& list, const json::Value* old,
                const json::Trail& trail, Before* above) {
    const structural::Elements before(*tree.schema_, old);
    for (std::size_t i = 0; i < list.size() && budget_ >= 0; ++i) {
      value(*tree.items_, list[i], before.find(list[i]),
            {.above = &trail, .index = static_cast<std::ptrdiff_t>(i)}, above);
    }
  }

  void rules(const RuleTree& tree, const json::Value& value, const json::Value* old,
             const json::Trail& trail, Before* above) {
    for (const Rule& rule : tree.rules_) {
      if (errors_.is_full()) budget_ = -1;
      if (budget_ < 0) return;
      if (!steps_.take(steps_per_rule)) {
        if (!is_lenient_) refuse(tree, trail, std::string(out_of_budget));
        budget_ = -1;
        return;
      }
      const bool is_asked =
          rule.uses_old ? old || rule.old_is_optional : !above || !above->is_unchanged();
      if (!is_asked || rule.is_blank || (is_lenient_ && !rule.program)) continue;
      if (budget_ == 0) {
        give_up(tree, trail, std::string(out_of_budget));
      } else if (!rule.program) {
        refuse(tree, trail, std::format("rule compile error: {}", rule.problem));
      } else {
        ask(tree, rule, value, old, trail);
      }
    }
  }

  void ask(const RuleTree& tree, const Rule& rule, const json::Value& value, const json::Value* old,
           const json::Trail& trail) {
    Run run(call_cost_max, &steps_);
    const Value self = of_json(run, value, tree.schema_);
    Value before = old ? of_json(run, *old, tree.schema_) : Value();
    if (rule.old_is_optional) before = run.optional(old ? &before : nullptr);
    const Variable variables[] = {{"self", self}, {"oldSelf", before}};
    const Value result = evaluate(*rule.program, variables, run);
    if (is_lenient_ && steps_.is_spent()) return;
    if (result.is_error()) {
      const std::string_view why = result.text();
      if (run.is_over()) {
        give_up(tree, trail,
                std::format("'{}': no further validation rules will be run due to call cost "
                            "exceeds limit for rule: {}",
                            why, name_of(rule)));
      } else if (why.starts_with("no such overload")) {
        refuse(tree, trail,
               std::format("'{}': call arguments did not match a supported operator, function or "
                           "macro signature for rule: {}",
                           why, name_of(rule)));
      } else {
        refuse(tree, trail, std::format("{} evaluating rule: {}", why, name_of(rule)));
      }
    }
    budget_ -= static_cast<std::int64_t>(run.cost());
    if (budget_ < 0 && !run.is_over()) give_up(tree, trail, std::string(out_of_budget));
    if (budget_ < 0 || result.is_error() || result.is_true()) return;
    errors_.add(error_of(rule, value, message_of(rule, variables), trail));
  }

  std::string message_of(const Rule& rule, std::span<const Variable> variables) {
    if (rule.message_program) {
      Run run(call_cost_max, &steps_);
      const Value made = evaluate(*rule.message_program, variables, run);
      budget_ -= static_cast<std::int64_t>(run.cost());
      if (const std::string_view message = message_in(made); !message.empty())
        return std::string(message);
    }
    return rule.message.empty() ? std::format("failed rule: {}", name_of(rule))
                                : std::string(name_of(rule));
  }

  static FieldPath path_of(const json::Trail& trail, std::string_view below = {}) {
    const FieldPath path = structural::path_of(trail);
    if (below.empty()) return path;
    const std::string above = trail.above ? path.text() : std::string();
    return below.starts_with('[') ? FieldPath(above + std::string(below))
                                  : FieldPath(above).child(below);
  }

  static FieldError error_of(const Rule& rule, const json::Value& value, const std::string& message,
                             const json::Trail& trail) {
    const FieldPath path = path_of(trail, rule.field_path);
    if (rule.reason == "FieldValueForbidden") return forbidden(path, message);
    if (rule.reason == "FieldValueRequired") return required(path, message);
    if (rule.reason == "FieldValueDuplicate") return duplicate(path, value);
    const bool is_long = value.is_object() || value.is_array();
    return is_long ? invalid(path, message) : invalid(path, value, message);
  }

  /// What stands in the place of the value is its type.
  void refuse(const RuleTree& tree, const json::Trail& trail, const std::string& why) {
    const structural::Type type = tree.schema_->type;
    const bool is_typed = type != structural::Type::int_or_string;
    errors_.add(
        invalid(path_of(trail), is_typed ? structural::name_of(type) : std::string_view(), why));
  }
  void give_up(const RuleTree& tree, const json::Trail& trail, const std::string& why) {
    refuse(tree, trail, why);
    budget_ = -1;
  }

  structural::ErrorList errors_;
  Budget& steps_;
  bool is_lenient_;
  std::int64_t budget_ = object_cost_max;
};

std::unique_ptr<const RuleTree> RuleTree::compile(const json::Value& source, const Schema& schema) {
  Budget budget;
  return compile(source, schema, budget);
}

std::unique_ptr<const RuleTree> RuleTree::compile(const json::Value& source, const Schema& schema,
                                                  Budget& budget) {
  auto tree = std::make_unique<RuleTree>();
  tree->schema_ = &schema;
  if (const json::Array* rules = json::get_array(source, "x-kubernetes-validations")) {
    for (const json::Value& rule : *rules)
      tree->rules_.push_back(compile_rule(rule, schema, budget));
  }
  if (const json::Object* members = json::get_object(source, "properties")) {
    for (const auto& [name, member] : *members) {
      const Schema* known = schema.find(name);
      auto below = known ? compile(member, *known, budget) : nullptr;
      if (below) tree->properties_.push_back({std::string(name), std::move(below)});
    }
    std::ranges::sort(tree->properties_, {}, &Member::name);
  }
  if (const json::Value* items = json::find(source, "items"); items && schema.items)
    tree->items_ = compile(*items, *schema.items, budget);
  if (const json::Value* others = json::find(source, "additionalProperties");
      others && schema.others)
    tree->others_ = compile(*others, *schema.others, budget);
  const bool has_rules =
      !tree->rules_.empty() || !tree->properties_.empty() || tree->items_ || tree->others_;
  return has_rules ? std::move(tree) : nullptr;
}

void RuleTree::check(const json::Value& object, const json::Value* old, FieldErrors& errors) const {
  Budget budget;
  const bool is_lenient = schema_->is_resource && structural::changes_only_metadata(object, old);
  RuleJudge(errors, budget, is_lenient).value(*this, object, old, json::Trail{});
}

void RuleTree::check(const json::Value& object, const json::Value* old, FieldErrors& errors,
                     Budget& budget) const {
  RuleJudge(errors, budget, false).value(*this, object, old, json::Trail{});
}

}  // namespace tripod::kube::cel
