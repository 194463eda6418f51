#include "firmware/apiserver/admission/policies/evaluator.h"

#include <algorithm>
#include <format>

#include "firmware/apiserver/admission/policies/access_checks.h"
#include "firmware/apiserver/admission/policies/match.h"
#include "firmware/apiserver/kinds/strategies.h"
#include "firmware/kube/cel/authorizer.h"
#include "firmware/kube/cel/rules/policies.h"
#include "firmware/kube/object.h"
#include "platform/base/text.h"

namespace tripod::apiserver::admission {

namespace {

namespace cel = kube::cel;

constexpr std::uint64_t expression_cost_max = 1'000'000;
constexpr std::int64_t conditions_cost_max = 2'500'000;
constexpr std::int64_t policy_cost_max = 10'000'000;
constexpr std::uint64_t steps_per_expression = 32;
constexpr std::size_t remark_bytes_max = 10 * 1024;

/// Answers from the decisions that the write has so far.
class WriteAuthorizer final : public cel::Authorizer {
 public:
  explicit WriteAuthorizer(AccessChecks& checks) : checks_(checks) {}

  std::expected<cel::AccessDecision, std::string_view> check(
      const cel::AccessCheck& check) override {
    const auto opinion = checks_.find(check);
    if (!opinion) return std::unexpected(opinion.error());
    return cel::AccessDecision{(*opinion)->allowed, (*opinion)->reason, (*opinion)->error};
  }

 private:
  AccessChecks& checks_;
};

/// What authorizer.requestResource is about.
cel::AccessCheck resource_of(const Write& write) {
  const std::string_view name = write.object_name();
  return {.group = write.row.kind.group,
          .resource = write.row.plural,
          .subresource = write.context.subresource,
          .name_space = write.row.is_scope ? name : write.name_space,
          .name = name};
}

class PolicyEvaluator {
 public:
  PolicyEvaluator(const json::Value& spec, Write& write, const json::Value& request,
                  const json::Value* parameter, cel::Budget* steps)
      : spec_(spec),
        write_(write),
        authorizer_(write.cluster.access_checks()),
        steps_(steps ? *steps : own_steps_),
        run_(expression_cost_max, &steps_) {
    const bool is_scale = write.context.subresource == "scale";
    const auto form_of = [&write](const json::Value* object) {
      return object && !object->is_null() ? kinds::scale_of(write.row, *object) : json::Value();
    };
    if (is_scale) {
      scales_.first = form_of(&write.object);
      scales_.second = form_of(write.old);
    }
    const json::Value* scope = write.name_space.empty() || write.row.is_scope
                                   ? nullptr
                                   : write.cluster.find(namespaces, {}, write.name_space);
    variables_ = {{"object", seen(is_scale ? &scales_.first : &write.object)},
                  {"oldObject", seen(is_scale ? &scales_.second : write.old)},
                  {"request", seen(&request)},
                  {"namespaceObject", seen(scope)},
                  {"params", seen(parameter)},
                  {"authorizer", cel::of_authorizer(run_, authorizer_)},
                  {"authorizer.requestResource",
                   cel::of_resource_check(run_, authorizer_, resource_of(write))},
                  {"variables", run_.map({})}};
  }

  Judgement judge() {
    Judgement judgement;
    const auto applies = meets_conditions();
    if (!applies) fail(applies.error(), 0, judgement);
    if (!applies.value_or(false)) return judgement;
    budget_ = policy_cost_max;
    define_variables();
    each("validations", [&](const json::Value& validation, std::size_t index) {
      validate(validation, index, judgement);
    });
    each("auditAnnotations",
         [&](const json::Value& annotation, std::size_t) { remark(annotation, judgement); });
    return judgement;
  }

  std::expected<json::Value, std::string> make_patch(std::string_view expression) {
    budget_ = policy_cost_max;
    define_variables();
    const cel::Value value = ask(expression, cel::Purpose::patch);
    if (value.is_error()) return std::unexpected(std::string(value.text()));
    json::Value patch = cel::to_json(run_, value);
    if (run_.is_over()) return std::unexpected("the result of the expression is too large");
    return patch;
  }

  std::expected<bool, std::string> meets_conditions() {
    if (steps_.is_spent()) return std::unexpected(std::string(cel::out_of_budget));
    budget_ = conditions_cost_max;
    std::vector<std::string> problems;
    bool meets = true;
    each("matchConditions", [&](const json::Value& condition, std::size_t) {
      if (!meets) return;
      const cel::Value value = ask(json::get_string(condition, "expression"));
      meets = value.is_error() || value.is_true();
      if (value.is_error()) problems.emplace_back(value.text());
    });
    if (!meets || problems.empty()) return meets;
    return std::unexpected(problems.size() == 1 ? problems[0] : "[" + join(problems, ", ") + "]");
  }

 private:
  cel::Value seen(const json::Value* value) {
    return value ? cel::of_json(run_, *value, nullptr) : cel::Value();
  }

  template <typename Visit>
  void each(std::string_view list, const Visit& visit) {
    const json::Array* elements = json::get_array(spec_, list);
    for (std::size_t i = 0; elements && i < elements->size(); ++i) visit((*elements)[i], i);
  }

  /// An error says what is wrong with the expression.
  cel::Value ask(std::string_view text, cel::Purpose purpose = cel::Purpose::value) {
    if (budget_ < 0 || !steps_.take(steps_per_expression + text.size() / 8))
      return cel::of_text(cel::out_of_budget, cel::Kind::error);
    const auto program = write_.expressions->find(text, purpose, steps_);
    if (!program) return run_.fail("compilation error: " + program.error());
    programs_.push_back(*program);  // values point into it
    run_.forget_cost();
    const cel::Value value = cel::evaluate(**program, variables_, run_);
    budget_ -= static_cast<std::int64_t>(run_.cost());
    if (!value.is_error()) return value;
    return run_.fail(std::format("expression '{}' resulted in error: {}", text, value.text()));
  }

  /// What the policy wants to happen when something cannot be evaluated.
  void fail(std::string_view why, std::size_t index, Judgement& judgement) const {
    if (json::get_string(spec_, "failurePolicy") != "Ignore")
      judgement.objections.push_back({.message = std::string(why), .index = index});
  }

  /// Each sees those before it. One that fails does so where it is used.
  void define_variables() {
    cel::Room room;
    cel::Value& defined = variables_.back().value;
    each("variables", [&](const json::Value& variable, std::size_t) {
      const cel::Value entry[] = {cel::of_text(json::get_string(variable, "name")),
                                  ask(json::get_string(variable, "expression"))};
      run_.grow_in(&room);
      if (!defined.is_error()) defined = run_.extend(defined, entry);
      run_.grow_in(nullptr);
    });
  }

  void validate(const json::Value& validation, std::size_t index, Judgement& judgement) {
    const std::string_view text = json::get_string(validation, "expression");
    const cel::Value value = ask(text);
    if (value.is_error()) return fail(value.text(), index, judgement);
    if (value.is_true()) return;
    std::string message = told(json::get_string(validation, "messageExpression"));
    if (message.empty()) message = trim(json::get_string(validation, "message"));
    if (message.empty()) message = std::format("failed expression: {}", trim(text));
    const std::string_view reason = json::get_string(validation, "reason");
    judgement.objections.push_back({.message = std::move(message),
                                    .reason = std::string(reason.empty() ? "Invalid" : reason),
                                    .index = index});
  }

  /// Empty when it makes no message.
  std::string told(std::string_view expression) {
    return std::string(
        expression.empty() ? "" : cel::message_in(ask(expression, cel::Purpose::message)));
  }

  void remark(const json::Value& annotation, Judgement& judgement) {
    const cel::Value value = ask(json::get_string(annotation, "valueExpression"));
    if (value.is_error()) return fail(value.text(), 0, judgement);
    const std::string_view text =
        value.kind == cel::Kind::text ? trim(value.text()) : std::string_view();
    if (!text.empty()) {
      judgement.remarks.insert_or_assign(std::string(json::get_string(annotation, "key")),
                                         text.substr(0, remark_bytes_max));
    }
  }

  const json::Value& spec_;
  Write& write_;
  WriteAuthorizer authorizer_;
  cel::Budget own_steps_;
  cel::Budget& steps_;
  cel::Run run_;
  std::int64_t budget_ = 0;
  std::pair<json::Value, json::Value> scales_;  // now and before, of that subresource
  std::vector<cel::Variable> variables_;
  std::vector<Expressions::ProgramRef> programs_;
};

}  // namespace

json::Value request_of(const Write& write) {
  constexpr kube::GroupVersionKind scale{"autoscaling", "v1", "Scale"};
  const Resource& row = write.row;
  const json::Value& shown = write.object.is_null() && write.old ? *write.old : write.object;
  const kube::GroupVersionKind said =
      write.context.subresource == "scale" ? scale : kube::kind_of(shown);
  const json::Object kind{{"group", said.group}, {"version", said.version}, {"kind", said.kind}};
  const json::Object resource{
      {"group", row.kind.group}, {"version", row.kind.version}, {"resource", row.plural}};
  const std::string_view name = write.object_name();
  return json::Object{{"kind", kind},
                      {"resource", resource},
                      {"subResource", write.context.subresource},
                      {"requestKind", kind},
                      {"requestResource", resource},
                      {"requestSubResource", write.context.subresource},
                      {"name", name},
                      {"namespace", row.is_scope ? name : write.name_space},
                      {"operation", name_of(write.operation)},
                      {"userInfo", write.context.user.to_json()},
                      {"dryRun", write.context.dry_run}};
}

std::expected<bool, std::string> meets_conditions(const json::Value& owner, Write& write,
                                                  const json::Value& request,
                                                  const json::Value* parameter,
                                                  cel::Budget* steps) {
  return PolicyEvaluator(owner, write, request, parameter, steps).meets_conditions();
}

std::expected<json::Value, std::string> make_patch(const json::Value& spec, Write& write,
                                                   const json::Value* parameter,
                                                   std::string_view expression,
                                                   cel::Budget& steps) {
  const json::Value request = request_of(write);
  return PolicyEvaluator(spec, write, request, parameter, &steps).make_patch(expression);
}

Judgement judge(const json::Value& spec, Write& write, const json::Value& request,
                const json::Value* parameter, cel::Budget& steps) {
  return PolicyEvaluator(spec, write, request, parameter, &steps).judge();
}

}  // namespace tripod::apiserver::admission
