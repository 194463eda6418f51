#pragma once
// Expressions about requests, as admission policies and the conditions of webhooks have them.

#include <expected>
#include <memory>
#include <string>
#include <string_view>

#include "firmware/kube/cel/program.h"
#include "firmware/kube/field_error.h"

namespace tripod::kube::cel {

enum class Purpose : std::uint8_t {
  value,    // a condition, a validation, a variable or an annotation
  message,  // may not ask the authorizer
  patch,    // may make objects and JSON patches
};

/// One that may use object, oldObject, request, namespaceObject, params, variables, authorizer and
/// authorizer.requestResource. `budget`: as for Program::compile.
std::expected<std::unique_ptr<const Program>, std::string> compile_for_requests(
    std::string_view text, Purpose purpose = Purpose::value, Budget* budget = nullptr);

/// What a messageExpression made, if it can be told: one line of at most 5 KiB. Otherwise empty.
std::string_view message_in(const Value& made);
/// When the expressions of one object have cost too much.
inline constexpr std::string_view out_of_budget =
    "validation failed due to running out of cost budget, no further validation rules will be run";

/// Whether the expressions of `owner`, the spec of an admission policy or a webhook, can be
/// evaluated.
void check_policy(const json::Value& owner, const FieldPath& path, FieldErrors& errors);
/// The same for one of several webhooks, which share the budget.
void check_policy(const json::Value& owner, const FieldPath& path, FieldErrors& errors,
                  Budget& budget);

}  // namespace tripod::kube::cel
