#pragma once
// PodDisruptionBudget: how many pods may be away by choice right now. Whoever evicts a pod asks the
// status that is kept here. The decision is pure.

#include "firmware/controllers/shell/controller.h"
#include "firmware/controllers/shell/selector_index.h"
#include "firmware/kube/client/store.h"

namespace tripod::controllers {

/// Who wants how many pods.
struct Scale {
  std::string uid;
  std::int64_t replicas = 0;
};

struct BudgetView {
  kube::ObjectPtr budget;
  std::vector<kube::ObjectPtr> pods;  // that it selects
  /// Of whoever controls the pod; nothing if that has no scale.
  std::function<std::optional<Scale>(const json::Value& pod)> scale_of;
};

Decision reconcile_budget(const BudgetView& view, WallTime now);

class DisruptionController final : public Controller {
 public:
  explicit DisruptionController(Hub& hub);
  int workers() const override { return 1; }

 private:
  Decision reconcile(const std::string& key, WallTime now) override;
  std::optional<Scale> scale_of(const json::Value& pod) const;

  kube::Store& budgets_;
  kube::Store& pods_;
  SelectorIndex selectors_;                                  // of the budgets
  std::map<std::string, kube::Store*, std::less<>> owners_;  // by kind
};

}  // namespace tripod::controllers
