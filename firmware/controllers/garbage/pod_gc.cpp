#include "firmware/controllers/garbage/pod_gc.h"

#include "firmware/kube/pods/finished_pods.h"
#include "platform/async/sync.h"
#include "platform/json/items.h"

namespace tripod::controllers {
namespace {

constexpr std::chrono::seconds period{20};
constexpr std::chrono::seconds quarantine{40};  // a node may be about to register again
constexpr std::chrono::milliseconds removal_poll_interval{5};
constexpr int removal_polls_max = 40;

Write force_remove(const json::Value& pod) {
  Write write = remove(kube::resources::pods, pod);
  write.options.grace_period_seconds = 0;
  return write;
}

/// Nobody else will say that it has ended.
Write end_orphan(const json::Value& pod, WallTime now) {
  json::Value body = kube::disruption_patch(kube::generation_of(pod), "DeletionByPodGC",
                                            "PodGC: node no longer exists", now);
  json::set(body, {"status", "phase"}, "Failed");
  Write write = patch(kube::resources::pods, pod, std::move(body));
  write.subresource = "status";
  return write;
}

Write set_failed(const json::Value& pod) {
  json::Value body = json::Object();
  json::set(body, {"status", "phase"}, "Failed");
  Write write = patch(kube::resources::pods, pod, std::move(body));
  write.subresource = "status";
  return write;
}

/// The taint alone is not enough: a node that is Ready still runs its pods.
bool is_out_of_service(const json::Value& node) {
  return kube::condition_status(node, "Ready") != "True" &&
         std::ranges::any_of(json::items_of(node, "spec", "taints"), [](const json::Value& taint) {
           return json::get_string(taint, "key") == "node.kubernetes.io/out-of-service";
         });
}

}  // namespace

Decision collect_pods(const PodGcView& view, MonotonicTime now, WallTime wall_now) {
  Decision decision;
  std::vector<kube::ObjectPtr> terminated;
  for (const kube::ObjectPtr& pod : view.pods) {
    const std::string node(json::get_string(*pod, "spec", "nodeName"));
    auto missing = view.missing_since.find(node);
    const bool orphaned = !node.empty() && !view.nodes.contains(node) &&
                          missing != view.missing_since.end() &&
                          now >= missing->second + quarantine;
    if (orphaned && !kube::is_pod_finished(*pod))
      decision.writes.push_back(end_orphan(*pod, wall_now));
    const bool stranded = kube::is_deleting(*pod) && view.out_of_service.contains(node);
    if (stranded && !kube::is_pod_finished(*pod)) decision.writes.push_back(set_failed(*pod));
    if (orphaned || stranded || (node.empty() && kube::is_deleting(*pod))) {
      decision.writes.push_back(force_remove(*pod));
    } else if (kube::is_pod_finished(*pod) && !kube::is_deleting(*pod)) {
      terminated.push_back(pod);
    }
  }
  const std::int64_t excess =
      view.terminated_max > 0 ? std::ssize(terminated) - view.terminated_max : 0;
  std::ranges::stable_sort(terminated, {}, [](const kube::ObjectPtr& pod) {
    return kube::created_at(*pod).value_or(WallTime{});
  });
  for (std::int64_t i = 0; i < excess; ++i) {
    decision.writes.push_back(force_remove(*terminated[static_cast<std::size_t>(i)]));
  }
  return decision;
}

namespace {

/// Pods that may have to go, wherever they are.
constexpr std::string_view leftovers = "leftovers";
constexpr std::string_view unbound = "unbound";    // leave, and never had a node
constexpr std::string_view finished = "finished";  // and stay

void index_leftovers(const json::Value& pod, std::vector<std::string>& out) {
  if (!kube::is_deleting(pod)) {
    if (kube::is_pod_finished(pod)) out.emplace_back(finished);
  } else if (json::get_string(pod, "spec", "nodeName").empty()) {
    out.emplace_back(unbound);
  }
}

}  // namespace

PodGcController::PodGcController(Hub& hub, PodGcConfig config)
    : Controller(hub, "pod_gc", "pod-garbage-collector"),
      config_(config),
      pods_(hub.informer(kube::resources::pods).store()),
      nodes_(hub.informer(kube::resources::nodes).store()),
      namespaces_(hub.informer(kube::resources::namespaces).store()) {
  pods_.add_index(std::string(leftovers), index_leftovers);
}

Task<void> PodGcController::tick() {
  async::ScopeCore& scope = co_await async::current_scope();
  while (!scope.cancelled()) {
    co_await collect();
    if (!is_threshold_strict()) co_await free_memory();
    if (!co_await async::sleep_for(hub().clock(), period)) co_return;
  }
}

bool PodGcController::is_threshold_strict() const {
  const kube::ObjectPtr marked = namespaces_.get(kube::finished_pods_namespace);
  return config_.is_threshold_set ||
         (marked && kube::annotation(*marked, kube::finished_pods_annotation) == "true");
}

std::size_t PodGcController::finished_count() const {
  return pods_.count_index(leftovers)[std::string(finished)];
}

/// Only these are looked at: there may be many pods.
std::vector<kube::ObjectPtr> PodGcController::candidates(const PodGcView& view) const {
  const auto& missing = view.missing_since;
  std::vector<kube::ObjectPtr> pods = pods_.by_index(leftovers, unbound);
  for (const auto& [node, since] : missing)
    std::ranges::copy(pods_.by_index("node", node), std::back_inserter(pods));
  for (const std::string& node : view.out_of_service) {
    std::ranges::copy_if(pods_.by_index("node", node), std::back_inserter(pods),
                         [](const kube::ObjectPtr& pod) { return kube::is_deleting(*pod); });
  }
  if (view.terminated_max <= 0 || std::cmp_less_equal(finished_count(), view.terminated_max))
    return pods;
  std::ranges::copy_if(
      pods_.by_index(leftovers, finished), std::back_inserter(pods),
      [&](const kube::ObjectPtr& pod) {
        return !missing.contains(std::string(json::get_string(*pod, "spec", "nodeName")));
      });
  return pods;
}

Task<void> PodGcController::collect() {
  const MonotonicTime now = hub().clock().now();
  PodGcView view{.pods = {}, .nodes = {}, .missing_since = {}};
  if (is_threshold_strict()) view.terminated_max = config_.threshold;
  for (const kube::ObjectPtr& node : nodes_.list()) {
    view.nodes.emplace(kube::name_of(*node));
    if (is_out_of_service(*node)) view.out_of_service.emplace(kube::name_of(*node));
  }
  std::map<std::string, MonotonicTime> missing;
  for (const auto& [node, count] : pods_.count_index("node")) {
    if (view.nodes.contains(node)) continue;
    auto known = missing_since_.find(node);
    missing[node] = known == missing_since_.end() ? now : known->second;
  }
  missing_since_ = missing;
  for (const auto& [node, since] : missing) {
    if (now < since + quarantine) continue;
    auto live = co_await hub().client().get(kube::resources::nodes, {}, node);
    if (!live && live.error().is_not_found()) view.missing_since[node] = since;
  }
  view.pods = candidates(view);
  Decision decision = collect_pods(view, now, hub().clock().wall_now());
  for (Write& write : decision.writes) {
    Decision one;
    one.writes.push_back(std::move(write));
    auto done = co_await hub().execute(std::move(one), component());
    if (!done && done.error().no_answer()) co_return;
  }
}

Task<bool> PodGcController::is_api_memory_short() const {
  if (config_.is_api_memory_short == nullptr) co_return false;
  co_return co_await (*config_.is_api_memory_short)();
}

/// It asks again before each pod, and opens one pod at a time.
Task<void> PodGcController::free_memory() {
  const auto kept = static_cast<std::size_t>(config_.threshold);
  if (finished_count() <= kept) co_return;
  if (!hub().pod_memory().is_short() && !co_await is_api_memory_short()) co_return;
  std::vector<std::pair<WallTime, std::string>> surplus;
  for (std::string& key : pods_.keys_by_index(leftovers, finished)) {
    const WallTime created = kube::created_at(*pods_.get(key)).value_or(WallTime{});
    surplus.emplace_back(created, std::move(key));
  }
  std::ranges::sort(surplus);
  surplus.resize(surplus.size() - std::min(kept, surplus.size()));
  for (const auto& [created, key] : surplus) {
    const bool is_api_short = co_await is_api_memory_short();
    const kube::ObjectPtr pod = pods_.get(key);
    // Another pod may have got its name meanwhile.
    if (!pod || !kube::is_pod_finished(*pod) ||
        kube::created_at(*pod).value_or(WallTime{}) != created)
      continue;
    if (!is_api_short && !hub().pod_memory().is_short_for(*pod)) continue;
    Decision one;
    one.writes.push_back(force_remove(*pod));
    const auto done = co_await hub().execute(std::move(one), component());
    if (!done && done.error().no_answer()) co_return;
    // Its memory counts until the caches have dropped it. A finalizer may keep it for ever.
    for (int poll = 0; poll < removal_polls_max && pods_.contains(key); ++poll) {
      if (!co_await async::sleep_for(hub().clock(), removal_poll_interval)) co_return;
    }
  }
}

}  // namespace tripod::controllers
