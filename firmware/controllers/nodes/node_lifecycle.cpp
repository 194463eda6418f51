#include "firmware/controllers/nodes/node_lifecycle.h"

#include "firmware/kube/nodes/fencing.h"
#include "platform/async/sync.h"
#include "platform/json/items.h"

namespace tripod::controllers {
namespace {

constexpr std::string_view lease_namespace = "kube-node-lease";

bool has_no_execute_taint(const json::Value& node) {
  const json::Array* taints = json::get_array(node, "spec", "taints");
  return taints && std::ranges::any_of(*taints, [](const json::Value& each) {
           return json::get_string(each, "effect") == "NoExecute";
         });
}

/// The owner's own NoExecute taints do not count: the node's pods tolerate those.
bool has_eviction_taint(const json::Value& node) {
  return std::ranges::any_of(json::items_of(node, "spec", "taints"), [](const json::Value& each) {
    const std::string_view key = json::get_string(each, "key");
    return json::get_string(each, "effect") == "NoExecute" &&
           (key == "node.kubernetes.io/not-ready" || key == "node.kubernetes.io/unreachable");
  });
}

}  // namespace

NodeLifecycleController::NodeLifecycleController(Hub& hub, NodeLifecycleConfig config)
    : Controller(hub, "noexec_taint_pod", "taint-eviction-controller"),
      config_(config),
      nodes_(hub.informer(kube::resources::nodes).store()),
      leases_(hub.informer(kube::resources::leases, {.ns = std::string(lease_namespace)}).store()),
      pods_(hub.informer(kube::resources::pods).store()) {
  nodes_.add_handler([this](const kube::Change& change) {
    const std::string name(kube::name_of(change.latest()));
    if (!change.now) {
      health_.erase(name);
      taint_times_.erase(name);
      return;
    }
    date_taints(*change.now);
    if (!change.before) {
      record(*change.now, kube::EventType::normal, "RegisteredNode",
             std::format("Node {} event: Registered Node {} in Controller", name, name));
    }
    if (has_no_execute_taint(*change.now)) enqueue_pods(name);
    // A node that becomes ready takes pods at once.
    if (!change.before || ready_status(*change.before) != ready_status(*change.now) ||
        kube::fencing::phase_of(*change.before) != kube::fencing::phase_of(*change.now))
      queue().add(name);
  });
  pods_.add_handler([this](const kube::Change& change) {
    if (!change.now) return;
    std::string_view node_name = json::get_string(*change.now, "spec", "nodeName");
    kube::ObjectPtr node = node_name.empty() ? nullptr : nodes_.get(node_name);
    if (node && has_no_execute_taint(*node)) queue().add(kube::key_of(*change.now));
  });
}

void NodeLifecycleController::date_taints(const json::Value& node) {
  TaintTimes& times = taint_times_[std::string(kube::name_of(node))];
  const TaintTimes before = std::exchange(times, {});
  for (const json::Value& taint : json::items_of(node, "spec", "taints")) {
    if (json::get_string(taint, "effect") != "NoExecute") continue;
    const std::string_view key = json::get_string(taint, "key");
    const auto known = before.find(key);
    times.emplace(key, known == before.end() ? hub().clock().wall_now() : known->second);
  }
}

void NodeLifecycleController::record(const json::Value& node, kube::EventType type,
                                     std::string reason, std::string message) {
  hub().record({kube::resources::nodes, node, type, std::move(reason), std::move(message)},
               "node-controller");
}

void NodeLifecycleController::enqueue_pods(std::string_view node) {
  for (const kube::ObjectPtr& pod : pods_.by_index("node", node)) queue().add(kube::key_of(*pod));
}

Task<void> NodeLifecycleController::tick() {
  async::ScopeCore& scope = co_await async::current_scope();
  while (!scope.cancelled()) {
    co_await monitor();
    if (!co_await async::sleep_for(hub().clock(), config_.monitor_period)) co_return;
  }
}

Task<void> NodeLifecycleController::monitor() {
  async::ScopeCore& scope = co_await async::current_scope();
  const MonotonicTime now = hub().clock().now();
  std::vector<kube::ObjectPtr> all = nodes_.list();
  for (const kube::ObjectPtr& node : all) {
    kube::ObjectPtr lease = leases_.get(kube::make_key(lease_namespace, kube::name_of(*node)));
    observe(health_[std::string(kube::name_of(*node))], *node, lease.get(), now);
  }
  take_census();
  for (const kube::ObjectPtr& node : all) {
    if (scope.cancelled()) co_return;
    co_await check_node(node);
  }
}

void NodeLifecycleController::take_census() {
  const MonotonicTime now = hub().clock().now();
  const bool all_had_failed = std::exchange(census_, {}).all_failed();
  for (const kube::ObjectPtr& node : nodes_.list()) {
    const NodeHealth& health = health_[std::string(kube::name_of(*node))];
    census_.add(*node, ready_status(*node) == "True" && now <= health.seen + config_.grace_period);
  }
  if (census_.all_failed() == all_had_failed) return;
  logger().info(all_had_failed ? "a node is ready again: evictions go on"
                               : "no node is ready: no pods are evicted");
}

bool NodeLifecycleController::take_eviction(const json::Value& node) {
  const std::string zone = zone_of(node);
  const double rate = census_.eviction_rate(zone, config_.eviction_rates);
  if (rate <= 0) return false;
  kube::TokenBucket& bucket = evictions_.try_emplace(zone, rate, 1).first->second;
  bucket.set_rate(rate);
  return bucket.try_take(hub().clock().now());
}

/// A cache that lags would make a healthy node look silent.
Task<bool> NodeLifecycleController::is_lease_current(std::string node) {
  const kube::ObjectPtr cached = leases_.get(kube::make_key(lease_namespace, node));
  const auto live =
      co_await hub().client().get(kube::resources::leases, std::string(lease_namespace), node);
  if (!live) co_return live.error().is_not_found() || live.error().is_corrupt();
  if (!cached) co_return false;
  co_return kube::resource_version_of(*cached) == kube::resource_version_of(*live);
}

Task<void> NodeLifecycleController::check_node(kube::ObjectPtr node) {
  const std::string name(kube::name_of(*node));
  const bool silent = hub().clock().now() > health_[name].seen + config_.grace_period;
  const bool was_ready = ready_status(*node) == "True";
  if (silent) {
    if (auto status = status_of_silent_node(*node, hub().clock().wall_now())) {
      if (!co_await is_lease_current(name)) co_return;
      Decision decision;
      decision.writes.push_back(update_status(kube::resources::nodes, std::move(*status)));
      auto done = co_await hub().execute(std::move(decision), "node-controller");
      if (!done) co_return;
      if (was_ready) {
        record(*node, kube::EventType::normal, "NodeNotReady",
               std::format("Node {} status is now: NodeNotReady", name));
      }
    }
  }
  kube::ObjectPtr latest = nodes_.get(name);
  if (latest && ready_status(*latest) != "True") co_await mark_pods_not_ready(name);
  co_await taint(name);
}

Task<void> NodeLifecycleController::taint(std::string name) {
  kube::ObjectPtr node = nodes_.get(name);
  if (!node || kube::is_deleting(*node)) co_return;
  const WallTime now = hub().clock().wall_now();
  const bool evict =
      ready_status(*node) != "True" && !has_eviction_taint(*node) && take_eviction(*node);
  auto tainted = with_taints(*node, evict, now);
  if (!tainted) co_return;
  Decision decision;
  decision.writes.push_back(update(kube::resources::nodes, std::move(*tainted)));
  auto done = co_await hub().execute(std::move(decision), "node-controller");
  if (!done && !done.error().is_conflict() && !done.error().no_answer()) {
    logger().warn("node not tainted", LogField("node", name),
                  LogField("error", done.error().to_string()));
  }
}

Task<void> NodeLifecycleController::mark_pods_not_ready(std::string node) {
  async::ScopeCore& scope = co_await async::current_scope();
  for (const kube::ObjectPtr& pod : pods_.by_index("node", node)) {
    if (scope.cancelled()) co_return;
    if (!kube::is_pod_ready(*pod)) continue;
    json::Object condition;
    condition["type"] = "Ready";
    condition["status"] = "False";
    condition["lastTransitionTime"] = to_rfc3339(hub().clock().wall_now());
    json::Value body = json::Object();
    json::ensure_array(body, {"status", "conditions"}).push_back(std::move(condition));
    Write write = patch(kube::resources::pods, *pod, std::move(body));
    write.subresource = "status";
    write.on_success = note(kube::resources::pods, *pod, kube::EventType::warning, "NodeNotReady",
                            "Node is not ready");
    Decision decision;
    decision.writes.push_back(std::move(write));
    (void)co_await hub().execute(std::move(decision), "node-controller");
  }
}

Decision NodeLifecycleController::reconcile(const std::string& key, WallTime now) {
  Decision decision;
  if (!key.contains('/')) {
    kube::ObjectPtr changed = nodes_.get(key);
    auto tainted = changed ? with_taints(*changed, false, now) : std::nullopt;
    if (tainted) decision.writes.push_back(update(kube::resources::nodes, std::move(*tainted)));
    return decision;
  }
  kube::ObjectPtr pod = pods_.get(key);
  if (!pod || kube::is_deleting(*pod)) return decision;
  std::string_view node_name = json::get_string(*pod, "spec", "nodeName");
  kube::ObjectPtr node = node_name.empty() ? nullptr : nodes_.get(node_name);
  if (!node) return decision;
  auto left = tolerated_for(*pod, *node, now, taint_times_[std::string(node_name)]);
  if (!left) return decision;
  if (*left > Duration::zero()) {
    decision.look_again_in(*left + std::chrono::milliseconds(1));
    return decision;
  }
  Write why = patch(kube::resources::pods, *pod,
                    kube::disruption_patch(kube::generation_of(*pod), "DeletionByTaintManager",
                                           "Taint manager: deleting due to NoExecute taint", now));
  why.subresource = "status";
  decision.writes.push_back(std::move(why));
  Write write = remove(kube::resources::pods, *pod);
  write.on_success = note(kube::resources::pods, *pod, kube::EventType::normal,
                          "TaintManagerEviction", std::format("Marking for deletion Pod {}", key));
  decision.writes.push_back(std::move(write));
  return decision;
}

}  // namespace tripod::controllers
