#pragma once
// What the expressions of ValidatingAdmissionPolicies say that cannot be, by the types of the
// kinds that they judge. Upstream's validatingadmissionpolicy-status-controller.

#include "firmware/controllers/shell/controller.h"
#include "firmware/kube/client/store.h"

namespace tripod::controllers {

/// Writes status.typeChecking of a policy that has changed since. `definitions` are the
/// CustomResourceDefinitions of the kinds that it names.
Decision check_types(const json::Value& policy, std::span<const json::Value> definitions = {});

class PolicyTypeController final : public Controller {
 public:
  explicit PolicyTypeController(Hub& hub);
  int workers() const override { return 1; }

 private:
  Task<kube::ApiResult<>> sync(std::string key) override;

  kube::Store& policies_;
};

}  // namespace tripod::controllers
