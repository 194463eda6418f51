#include "firmware/apiserver/custom/approval.h"

#include <format>

#include "firmware/kube/object.h"
#include "firmware/kube/structural/api_approval.h"

namespace tripod::apiserver::custom {
namespace {

constexpr std::string_view approval_condition = "KubernetesAPIApprovalPolicyConformant";

bool needs_approval(const json::Value& definition) {
  return kube::is_protected_group(json::get_string(definition, "spec", "group"));
}

}  // namespace

bool is_approval_current(const json::Value& definition) {
  if (!needs_approval(definition)) return true;
  const json::Value* condition = kube::condition(definition, approval_condition);
  return condition != nullptr &&
         json::get_string(*condition, "message") == kube::approval_of(definition).message;
}

void set_approval_condition(json::Value& definition, WallTime now) {
  if (!needs_approval(definition)) return;
  constexpr std::string_view reasons[] = {"MissingAnnotation", "InvalidAnnotation",
                                          "UnapprovedAnnotation", "ApprovedAnnotation"};
  const kube::Approval approval = kube::approval_of(definition);
  kube::set_condition(
      definition,
      {.type = approval_condition,
       .status = approval.state == kube::Approval::State::approved ? "True" : "False",
       .reason = reasons[std::to_underlying(approval.state)],
       .message = approval.message},
      now);
}

}  // namespace tripod::apiserver::custom
