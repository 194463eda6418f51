#pragma once
// Evicts pods whose devices have a taint with the effect NoExecute, in their ResourceSlice or by a
// DeviceTaintRule (KEP-5055), unless the claim tolerates it. Pure but for the controller.

#include <set>

#include "firmware/controllers/shell/controller.h"

namespace tripod::controllers {

/// When the pods of an allocated claim must go because of that slice; nothing: never.
std::optional<WallTime> eviction_time(const json::Value& claim, const json::Value& slice,
                                      WallTime now);

class DeviceTaintController final : public Controller {
 public:
  explicit DeviceTaintController(Hub& hub);
  int workers() const override { return 1; }

 private:
  /// Keys are those of claims, and the names of rules.
  Decision reconcile(const std::string& key, WallTime now) override;
  Decision reconcile_claim(const json::Value& claim, WallTime now);
  Decision reconcile_rule(const json::Value& rule, WallTime now);
  void enqueue_rules();
  /// Those that run with the claim's devices.
  std::vector<kube::ObjectPtr> pods_of(const json::Value& claim) const;
  bool is_outdated(const json::Value& slice) const;

  kube::Store& pods_;
  kube::Store& claims_;
  kube::Store& slices_;
  kube::Store& rules_;
  std::map<std::string, std::set<std::string>, std::less<>> evicted_;  // pods by rule, as uids
};

}  // namespace tripod::controllers
