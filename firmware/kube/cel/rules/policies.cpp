#include "firmware/kube/cel/rules/policies.h"

#include <algorithm>
#include <format>

#include "platform/base/text.h"

namespace tripod::kube::cel {

namespace {

/// Where a policy has expressions, and what they make.
struct Place {
  std::string_view list;
  std::string_view key;
  std::initializer_list<Kind> kinds = {};  // none: anything
  std::string_view patch = {};             // the expression of a mutation in `key` makes that
};

/// "bool", "one of [string null_type]"
std::string shown(std::initializer_list<Kind> kinds) {
  if (kinds.size() == 1) return std::string(name_of(*kinds.begin()));
  std::string all;
  for (Kind kind : kinds) all += std::format("{}{}", all.empty() ? "" : " ", name_of(kind));
  return std::format("one of [{}]", all);
}

void check_expression(std::string_view text, const Place& place, const FieldPath& path,
                      FieldErrors& errors, Budget& budget) {
  const Purpose purpose = !place.patch.empty()               ? Purpose::patch
                          : place.key == "messageExpression" ? Purpose::message
                                                             : Purpose::value;
  const auto program = compile_for_requests(text, purpose, &budget);
  if (!program) {
    errors.push_back(invalid(path, text, program.error()));
    return;
  }
  const std::string& made = (*program)->result_name();
  if (!place.patch.empty() && made != place.patch) {
    errors.push_back(
        invalid(path, text, std::format("must evaluate to {} but got {}", place.patch, made)));
    return;
  }
  const Kind result = (*program)->result();
  // What variables hold is not known before they are asked.
  const bool may_fit = result == Kind::dyn && (*program)->uses("variables");
  if (place.kinds.size() == 0 || may_fit || std::ranges::contains(place.kinds, result)) return;
  errors.push_back(
      invalid(path, text,
              std::format("must evaluate to {} but got {}", shown(place.kinds), name_of(result))));
}

}  // namespace

std::expected<std::unique_ptr<const Program>, std::string> compile_for_requests(
    std::string_view text, Purpose purpose, Budget* budget) {
  static constexpr Declaration variables[] = {
      {.name = "object"},
      {.name = "oldObject"},
      {.name = "request"},
      {.name = "params"},
      {.name = "namespaceObject"},
      {.name = "variables"},
      {.name = "authorizer", .kind = Kind::authorizer},
      {.name = "authorizer.requestResource", .kind = Kind::resource_check}};
  const std::size_t count = std::size(variables) - (purpose == Purpose::message ? 2 : 0);
  return Program::compile(text, {variables, count}, purpose == Purpose::patch, budget);
}

std::string_view message_in(const Value& made) {
  constexpr std::size_t bytes_max = 5 * 1024;
  const std::string_view message = made.kind == Kind::text ? trim(made.text()) : "";
  return message.size() <= bytes_max && !message.contains('\n') ? message : "";
}

void check_policy(const json::Value& owner, const FieldPath& path, FieldErrors& errors) {
  Budget budget;
  check_policy(owner, path, errors, budget);
}

void check_policy(const json::Value& owner, const FieldPath& path, FieldErrors& errors,
                  Budget& budget) {
  constexpr std::size_t errors_max = 256;
  const Place places[] = {{"variables", "expression"},
                          {"matchConditions", "expression", {Kind::boolean}},
                          {"validations", "expression", {Kind::boolean}},
                          {"validations", "messageExpression", {Kind::text}},
                          {"auditAnnotations", "valueExpression", {Kind::text, Kind::null}},
                          {"mutations", "applyConfiguration", {}, "Object"},
                          {"mutations", "jsonPatch", {}, "list(JSONPatch)"}};
  for (const Place& place : places) {
    const json::Array* list = json::get_array(owner, place.list);
    for (std::size_t i = 0; list && i < list->size(); ++i) {
      if (errors.size() >= errors_max || budget.is_spent()) return;
      const bool is_inner = !place.patch.empty();
      const std::string_view text = is_inner ? json::get_string((*list)[i], place.key, "expression")
                                             : json::get_string((*list)[i], place.key);
      const FieldPath at = path.child(place.list).index(i).child(place.key);
      if (!text.empty())
        check_expression(text, place, is_inner ? at.child("expression") : at, errors, budget);
    }
  }
}

}  // namespace tripod::kube::cel
