#pragma once
// Watches over nodes: silent ones become NotReady and tainted, their pods NotReady, and pods that
// do not tolerate the taint are evicted when their time is up. Evictions have a rate for each zone
// (zones.h).

#include "firmware/controllers/nodes/node_health.h"
#include "firmware/controllers/nodes/zones.h"
#include "firmware/controllers/shell/controller.h"
#include "firmware/kube/client/rate_limiter.h"

namespace tripod::controllers {

struct NodeLifecycleConfig {
  std::chrono::milliseconds monitor_period{5'000};
  std::chrono::milliseconds grace_period{50'000};
  EvictionRates eviction_rates;
};

class NodeLifecycleController final : public Controller {
 public:
  NodeLifecycleController(Hub& hub, NodeLifecycleConfig config);
  Task<void> tick() override;

 private:
  /// Keys are pods on tainted nodes: the taint eviction; and nodes whose readiness changed.
  Decision reconcile(const std::string& key, WallTime now) override;
  Task<void> monitor();
  Task<bool> is_lease_current(std::string node);
  Task<void> check_node(kube::ObjectPtr node);
  Task<void> taint(std::string name);
  Task<void> mark_pods_not_ready(std::string node);
  void take_census();
  /// Notes when each NoExecute taint without a timeAdded was first seen.
  void date_taints(const json::Value& node);
  /// Whether the zone of the node may lose the pods of one more node now.
  bool take_eviction(const json::Value& node);
  void enqueue_pods(std::string_view node);
  void record(const json::Value& node, kube::EventType type, std::string reason,
              std::string message);

  NodeLifecycleConfig config_;
  kube::Store& nodes_;
  kube::Store& leases_;
  kube::Store& pods_;
  std::map<std::string, NodeHealth> health_;
  std::map<std::string, TaintTimes, std::less<>> taint_times_;  // by node
  ZoneCensus census_;
  std::map<std::string, kube::TokenBucket> evictions_;  // by zone
};

}  // namespace tripod::controllers
