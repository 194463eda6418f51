#include "firmware/controllers/nodes/fenced_nodes.h"

#include "firmware/controllers/nodes/failover.h"
#include "firmware/controllers/nodes/node_health.h"
#include "firmware/kube/nodes/fencing.h"

namespace tripod::controllers {
namespace {

using FencingPhase = kube::fencing::Phase;

/// A pod that comes to a fenced node later than this was put there on purpose, and its replacement
/// would be, too.
constexpr std::chrono::seconds scheduling_lag{5};

Decision force_deletion(const json::Value& pod, std::string_view node, WallTime now) {
  Decision decision;
  // A Job's finalizer keeps the pod until it has ended, and a podFailurePolicy reads the condition.
  if (json::get_array(pod, "metadata", "finalizers") != nullptr && !kube::is_pod_finished(pod)) {
    json::Value status = kube::disruption_patch(kube::generation_of(pod), "DeletionByTaintManager",
                                                "The node is fenced", now);
    json::set(status, {"status", "phase"}, "Failed");
    decision.writes.emplace_back(patch(kube::resources::pods, pod, std::move(status))).subresource =
        "status";
  }
  if (json::get_int(pod, "metadata", "deletionGracePeriodSeconds") == 0) return decision;
  Write& removal = decision.writes.emplace_back(remove(kube::resources::pods, pod));
  removal.options.grace_period_seconds = 0;
  removal.on_success = note(kube::resources::pods, pod, kube::EventType::normal, "Failover",
                            std::format("Deleted, because node {} is fenced", node));
  return decision;
}

}  // namespace

FencedNodeController::FencedNodeController(Hub& hub, int default_toleration_seconds)
    : Controller(hub, "fenced_nodes", "fencing-controller"),
      default_toleration_seconds_(default_toleration_seconds),
      nodes_(hub.informer(kube::resources::nodes).store()),
      pods_(hub.informer(kube::resources::pods).store()),
      claims_(hub.informer(kube::resources::claims).store()),
      volumes_(hub.informer(kube::resources::volumes).store()) {
  nodes_.add_handler([this](const kube::Change& change) {
    const std::string name(kube::name_of(change.latest()));
    if (fenced_.contains(name) ||
        kube::fencing::is_isolated(kube::fencing::phase_of(change.latest())))
      queue().add(name);
  });
  pods_.add_handler([this](const kube::Change& change) {
    if (fenced_.empty()) return;
    // By this board's own clock: the one that stamped the pod may be ahead of it.
    const std::string uid(kube::uid_of(change.latest()));
    for (auto& [name, fenced] : fenced_) {
      if (!change.now) fenced.later_pods.erase(uid);
      const bool is_new = !change.before || kube::uid_of(*change.before) != uid;
      if (is_new && this->hub().clock().now() > fenced.since + scheduling_lag)
        fenced.later_pods.insert(uid);
    }
    if (!change.now) return;
    const std::string node(json::get_string(*change.now, "spec", "nodeName"));
    if (fenced_.contains(node)) queue().add(node);
  });
}

bool FencedNodeController::is_fenced(std::string_view node) const {
  const kube::ObjectPtr found = nodes_.get(node);
  return found && kube::fencing::phase_of(*found) == FencingPhase::fenced;
}

Task<kube::ApiResult<>> FencedNodeController::execute(Write write) {
  Decision decision;
  decision.writes.push_back(std::move(write));
  return hub().execute(std::move(decision), component());
}

Task<kube::ApiResult<>> FencedNodeController::sync(std::string key) {
  if (!is_fenced(key)) {
    fenced_.erase(key);
    const kube::ObjectPtr node = nodes_.get(key);
    if (!node || kube::fencing::phase_of(*node) != FencingPhase::returned)
      co_return kube::ApiResult<>();
    co_return co_await execute(patch(
        kube::resources::nodes, *node,
        kube::fencing::phase_patch(FencingPhase::released, kube::resource_version_of(*node))));
  }
  fenced_.try_emplace(key, hub().clock().now());
  CO_TRY(co_await mark_unreachable(key));
  kube::ApiResult<> outcome;
  for (const kube::ObjectPtr& pod : pods_.by_index("node", key)) {
    if (!is_fenced(key)) break;
    if (auto done = co_await fail_over(pod, key); !done && !done.error().is_not_found())
      outcome = std::move(done);
  }
  co_return outcome;
}

Task<kube::ApiResult<>> FencedNodeController::mark_unreachable(std::string name) {
  const WallTime now = hub().clock().wall_now();
  if (auto silent = status_of_silent_node(*nodes_.get(name), now)) {
    Write write = update_status(kube::resources::nodes, *silent);
    write.on_success = note(kube::resources::nodes, *silent, kube::EventType::warning, "NodeFenced",
                            std::format("Node {} does not answer; its pods fail over", name));
    CO_TRY(co_await execute(std::move(write)));
  }
  if (auto tainted = is_fenced(name) ? with_taints(*nodes_.get(name), true, now) : std::nullopt)
    CO_TRY(co_await execute(update(kube::resources::nodes, std::move(*tainted))));
  co_return kube::ApiResult<>();
}

Task<kube::ApiResult<json::Value>> FencedNodeController::read_controller(kube::ObjectPtr pod) {
  namespace resources = kube::resources;
  const auto owner = kube::controller_of(*pod);
  for (const kube::Resource& resource : {resources::replica_sets, resources::stateful_sets,
                                         resources::jobs, resources::replication_controllers}) {
    if (!owner || owner->kind != resource.kind) continue;
    auto found =
        co_await hub().client().get(resource, std::string(kube::namespace_of(*pod)), owner->name);
    if (found || !found.error().is_not_found()) co_return found;
  }
  co_return json::Value();
}

Task<kube::ApiResult<>> FencedNodeController::fail_over(kube::ObjectPtr cached, std::string node) {
  Fenced& fenced = fenced_.at(node);
  const std::string uid(kube::uid_of(*cached));
  const bool belongs_there = belongs_to_node(*cached) || fenced.later_pods.contains(uid);
  if (!kube::is_deleting(*cached) && (belongs_there || kube::is_pod_finished(*cached)))
    co_return kube::ApiResult<>();
  if (fenced.staying[uid] == kube::resource_version_of(*cached)) co_return kube::ApiResult<>();
  // The caches lack mounts and templates.
  const json::Value controller = CO_TRY(co_await read_controller(cached));
  const json::Value pod = CO_TRY(
      co_await hub().client().get(kube::resources::pods, std::string(kube::namespace_of(*cached)),
                                  std::string(kube::name_of(*cached))));
  if (kube::uid_of(pod) != uid) co_return kube::ApiResult<>();
  const auto volume_of = [&](std::string_view name) {
    const kube::ObjectPtr claim = claims_.get(kube::make_key(kube::namespace_of(pod), name));
    return claim ? volumes_.get(json::get_string(*claim, "spec", "volumeName")) : nullptr;
  };
  const std::string obstacle = failover_obstacle(
      {pod, json::find(controller, "spec", "template"), volume_of, default_toleration_seconds_});
  if (!obstacle.empty()) {
    if (std::exchange(fenced.staying[uid], kube::resource_version_of(pod)).empty())
      hub().record(note(kube::resources::pods, pod, kube::EventType::warning, "NoFailover",
                        std::format("Node {} is fenced, but the pod stays: {}", node, obstacle)),
                   component());
    co_return kube::ApiResult<>();
  }
  co_return co_await hub().execute(force_deletion(pod, node, hub().clock().wall_now()),
                                   component());
}

}  // namespace tripod::controllers
