// ValidatingAdmissionPolicy: policies in CEL, put into force by their bindings.

#include <format>

#include "firmware/apiserver/admission/plugins/plugins.h"
#include "firmware/apiserver/admission/policies/evaluator.h"
#include "firmware/apiserver/admission/policies/match.h"
#include "firmware/kube/object.h"

namespace tripod::apiserver::admission {

namespace {

constexpr std::string_view group = "admissionregistration.k8s.io";
constexpr kube::GroupResource policies{group, "validatingadmissionpolicies"};
constexpr kube::GroupResource policy_bindings{group, "validatingadmissionpolicybindings"};
constexpr std::string_view failure_remark = "validation.policy.admission.k8s.io/validation_failure";
constexpr std::size_t failures_max = 50;

int code_of(std::string_view reason) {
  if (reason == "Forbidden") return 403;
  if (reason == "Unauthorized") return 401;
  return reason == "RequestEntityTooLarge" ? 413 : 422;
}

/// All policies' opinions of one write.
class Session {
 public:
  explicit Session(Write& write) : write_(write), request_(request_of(write)) {}

  void hear(const json::Value& policy, const json::Value& binding) {
    const Parameters parameters = parameters_of(policy, binding, write_);
    if (!parameters) {
      const bool ignores = json::get_string(policy, "spec", "failurePolicy") == "Ignore";
      if (!ignores)
        deny(policy, binding, {.message = "failed to configure binding: " + parameters.error()});
      return;
    }
    const json::Value* spec = json::find(policy, "spec");
    kube::cel::Budget steps;
    for (const json::Value* parameter : *parameters) {
      const Judgement judgement = judge(*spec, write_, request_, parameter, steps);
      for (const Objection& objection : judgement.objections) act(policy, binding, objection);
      for (const auto& [key, value] : judgement.remarks)
        remark(std::format("{}/{}", kube::name_of(policy), key), value);
    }
  }

  kube::Outcome<> end() {
    if (write_.cluster.lacks()) return {};  // all is asked again, and nothing said so far counts
    if (!failures_.empty()) remark(std::string(failure_remark), json::serialize(failures_));
    for (std::string& warning : said_.warnings) write_.request->warn(std::move(warning));
    for (auto& [key, value] : said_.remarks)
      write_.request->remarks.insert_or_assign(key, std::move(value));
    if (denial_.message.empty()) return {};
    auto refused = write_.refuse(denial_.message);
    json::Value& status = refused.error().status;
    refused.error().code = code_of(denial_.reason);
    json::set(status, {"reason"}, json::String(denial_.reason));
    json::set(status, {"code"}, refused.error().code);
    json::set(status, {"details", "causes"},
              json::Array{json::Object{{"message", denial_.message}}});
    return refused;
  }

 private:
  void act(const json::Value& policy, const json::Value& binding, const Objection& objection) {
    const json::Value* actions = json::find(binding, "spec", "validationActions");
    if (!actions || !actions->is_array()) return;
    for (const json::Value& action : actions->get_array()) {
      const std::string_view name = json::as_string(action);
      if (name == "Deny") deny(policy, binding, objection);
      if (name == "Warn") {
        said_.warn(std::format(
            "Validation failed for ValidatingAdmissionPolicy '{}' with binding '{}': {}",
            kube::name_of(policy), kube::name_of(binding), objection.message));
      }
      if (name == "Audit" && failures_.size() < failures_max) {
        failures_.push_back(json::Object{{"message", objection.message},
                                         {"policy", kube::name_of(policy)},
                                         {"binding", kube::name_of(binding)},
                                         {"expressionIndex", objection.index},
                                         {"validationActions", *actions}});
      }
    }
  }

  /// The client hears of the first.
  void deny(const json::Value& policy, const json::Value& binding, const Objection& objection) {
    if (!denial_.message.empty()) return;
    denial_ = objection;
    denial_.message =
        std::format("ValidatingAdmissionPolicy '{}' with binding '{}' denied request: {}",
                    kube::name_of(policy), kube::name_of(binding), objection.message);
  }

  void remark(std::string key, std::string value) {
    said_.remarks.insert_or_assign(std::move(key), std::move(value));
  }

  Write& write_;
  json::Value request_;
  Consultation said_;
  json::Array failures_;
  Objection denial_{};
};

}  // namespace

kube::Outcome<> ask_policies(Write& write) {
  // Who is locked out can mend it, and no policy keeps a board from starting.
  if (!write.request || write.row.kind.group == group) return {};
  const auto all = write.cluster.list(policies, {});
  const auto bindings = all.empty() ? all : write.cluster.list(policy_bindings, {});
  if (bindings.empty()) return {};
  Session session(write);
  for (const json::Value* policy : all) {
    if (!matches(json::find(*policy, "spec", "matchConstraints"), write)) continue;
    for (const json::Value* binding : bindings) {
      if (json::get_string(*binding, "spec", "policyName") == kube::name_of(*policy) &&
          matches(json::find(*binding, "spec", "matchResources"), write))
        session.hear(*policy, *binding);
    }
  }
  return session.end();
}

}  // namespace tripod::apiserver::admission
