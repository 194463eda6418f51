#pragma once
// What the expressions of one policy say of one write, with one parameter. Pure. When the
// write's cluster lacks() something afterwards, such as an access decision, the result is void.

#include <expected>
#include <string>
#include <vector>

#include "firmware/apiserver/admission/policies/expressions.h"
#include "firmware/apiserver/admission/write.h"

namespace tripod::apiserver::admission {

/// A validation that does not hold, or cannot be evaluated.
struct Objection {
  std::string message;
  std::string reason = "Invalid";
  std::size_t index = 0;  // among the policy's validations
};

struct Judgement {
  std::vector<Objection> objections;
  Remarks remarks;  // auditAnnotations
};

/// The AdmissionRequest that expressions see.
json::Value request_of(const Write& write);

/// Whether the matchConditions of `owner`, a policy's spec or a webhook, hold. Fails with why they
/// cannot be evaluated. `steps`, here and below, is shared by all parameters of a binding.
std::expected<bool, std::string> meets_conditions(const json::Value& owner, Write& write,
                                                  const json::Value& request,
                                                  const json::Value* parameter = nullptr,
                                                  kube::cel::Budget* steps = nullptr);

/// The object or the JSON patch that the expression of a mutation makes.
std::expected<json::Value, std::string> make_patch(const json::Value& spec, Write& write,
                                                   const json::Value* parameter,
                                                   std::string_view expression,
                                                   kube::cel::Budget& steps);

/// `spec` is the policy's; `parameter` may be null.
Judgement judge(const json::Value& spec, Write& write, const json::Value& request,
                const json::Value* parameter, kube::cel::Budget& steps);

}  // namespace tripod::apiserver::admission
