#include "firmware/controllers/limits/disruption_budget.h"

#include "firmware/controllers/shell/numbers.h"
#include "firmware/kube/match/selector.h"

namespace tripod::controllers {
namespace {

constexpr const kube::Resource& resource = kube::resources::disruption_budgets;
constexpr std::chrono::minutes deletion_timeout{2};  // an evicted pod is deleted by then

kube::LabelSelector pods_of(const json::Value& budget) {
  const json::Value* selector = json::find(budget, "spec", "selector");
  return kube::LabelSelector::from_object(selector).value_or(kube::LabelSelector::nothing());
}

struct Counts {
  std::int64_t expected = 0;
  std::int64_t desired = 0;
  std::string problem;  // why they are not to be trusted
};

/// The sum of what the controllers of the pods want.
std::int64_t expected_scale(const BudgetView& view, Counts& counts, Decision& decision) {
  std::map<std::string, std::int64_t> scales;
  std::set<std::string_view> asked;  // an owner may be large, and have many pods
  bool unmanaged = false;
  for (const kube::ObjectPtr& pod : view.pods) {
    if (kube::controller_uid(*pod).empty()) {
      unmanaged = true;
    } else if (!asked.insert(kube::controller_uid(*pod)).second) {
      continue;
    } else if (const auto scale = view.scale_of(*pod)) {
      scales[scale->uid] = scale->replicas;
    } else if (counts.problem.empty()) {
      counts.problem = std::format("found no controllers for pod \"{}\"", kube::name_of(*pod));
    }
  }
  if (unmanaged) {
    decision.notes.push_back(note(
        resource, *view.budget, kube::EventType::warning, "UnmanagedPods",
        std::format("Pods selected by this PodDisruptionBudget (selector: {}) were found to be "
                    "unmanaged. As a result, the status of the PDB cannot be calculated correctly, "
                    "which may result in undefined behavior. To account for these pods please set "
                    "\".spec.minAvailable\" field of the PDB to an integer value.",
                    pods_of(*view.budget).to_string())));
  }
  std::int64_t total = 0;
  for (const auto& [uid, replicas] : scales) total += replicas;
  return std::min<std::int64_t>(total, INT32_MAX);  // what status.expectedPods can hold
}

Counts count_wanted(const BudgetView& view, Decision& decision) {
  Counts counts;
  const json::Value* away = json::find(*view.budget, "spec", "maxUnavailable");
  const json::Value* there = json::find(*view.budget, "spec", "minAvailable");
  if (away && !away->is_null()) {
    counts.expected = expected_scale(view, counts, decision);
    counts.desired = std::max<std::int64_t>(
        0, counts.expected - scaled(away, counts.expected, true).value_or(0));
  } else if (there && json::as_int(*there)) {
    counts.expected = std::ssize(view.pods);
    counts.desired = *json::as_int(*there);
  } else if (there) {
    counts.expected = expected_scale(view, counts, decision);
    counts.desired = scaled(there, counts.expected, true).value_or(0);
  }
  if (!counts.problem.empty()) {
    decision.notes.push_back(
        note(resource, *view.budget, kube::EventType::warning, "CalculateExpectedPodCountFailed",
             "Failed to calculate the number of expected pods: " + counts.problem));
  }
  return counts;
}

/// Evicted pods whose deletion is still to be seen, by name.
json::Object disrupted(const BudgetView& view, WallTime now, Decision& decision) {
  json::Object left;
  const json::Value* known = json::find(*view.budget, "status", "disruptedPods");
  for (const kube::ObjectPtr& pod : view.pods) {
    const auto since = known ? kube::time_at(*known, {kube::name_of(*pod)}) : std::nullopt;
    if (!since || kube::is_deleting(*pod)) continue;
    const Duration wait = time_until(*since + deletion_timeout, now);
    if (wait > Duration::zero()) {
      left[kube::name_of(*pod)] = to_rfc3339(*since);
      decision.look_again_in(wait);
      continue;
    }
    decision.notes.push_back(
        note(kube::resources::pods, *pod, kube::EventType::warning, "NotDeleted",
             std::format("Pod was expected by PDB {} to be deleted but it wasn't",
                         kube::key_of(*view.budget))));
  }
  return left;
}

void set_allowed(json::Value& budget, std::int64_t allowed, const std::string& problem,
                 WallTime now) {
  const std::string_view reason = !problem.empty() ? "SyncFailed"
                                  : allowed > 0    ? "SufficientPods"
                                                   : "InsufficientPods";
  kube::set_condition(budget,
                      {.type = "DisruptionAllowed",
                       .status = allowed > 0 ? "True" : "False",
                       .reason = reason,
                       .message = problem},
                      now);
  const std::int64_t generation = kube::generation_of(budget);
  for (json::Value& each : json::ensure_array(budget, {"status", "conditions"})) {
    if (json::get_string(each, "type") != "DisruptionAllowed") continue;
    each.as_object()["observedGeneration"] = generation;
    each.as_object()["message"] = problem;
  }
}

}  // namespace

Decision reconcile_budget(const BudgetView& view, WallTime now) {
  Decision decision;
  if (view.pods.empty()) {
    decision.notes.push_back(
        note(resource, *view.budget, kube::EventType::normal, "NoPods", "No matching pods found"));
  }
  const Counts counts = count_wanted(view, decision);
  json::Object away = disrupted(view, now, decision);
  const std::int64_t healthy = std::ranges::count_if(view.pods, [&](const kube::ObjectPtr& pod) {
    return !kube::is_deleting(*pod) && !away.contains(kube::name_of(*pod)) &&
           kube::is_pod_ready(*pod);
  });
  std::int64_t allowed = std::max<std::int64_t>(0, healthy - counts.desired);
  if (counts.expected <= 0 || !counts.problem.empty()) allowed = 0;
  json::Value updated = *view.budget;
  json::Object& status = json::ensure_object(updated, {"status"});
  status["disruptionsAllowed"] = allowed;
  if (counts.problem.empty()) {
    status["currentHealthy"] = healthy;
    status["desiredHealthy"] = counts.desired;
    status["expectedPods"] = counts.expected;
    set_count(status, "observedGeneration", kube::generation_of(*view.budget));
    json::erase(status, "disruptedPods");
    if (!away.empty()) status["disruptedPods"] = std::move(away);
  }
  set_allowed(updated, allowed, counts.problem, now);
  if (!json::equal_semantic(json::find(*view.budget, "status"), json::find(updated, "status")))
    decision.writes.push_back(update_status(resource, std::move(updated)));
  return decision;
}

DisruptionController::DisruptionController(Hub& hub)
    : Controller(hub, "disruption", "controllermanager"),
      budgets_(hub.informer(resource).store()),
      pods_(hub.informer(kube::resources::pods).store()) {
  for (const kube::Resource& each :
       {kube::resources::deployments, kube::resources::replica_sets,
        kube::resources::replication_controllers, kube::resources::stateful_sets})
    owners_[std::string(each.kind)] = &hub.informer(each).store();
  budgets_.add_handler([this](const kube::Change& change) {
    std::string key = kube::key_of(change.latest());
    if (!change.now) return selectors_.erase(key);
    selectors_.set(key, pods_of(*change.now));
    queue().add(std::move(key));
  });
  pods_.add_handler([this](const kube::Change& change) {
    if (change.before) selectors_.enqueue_matching(*change.before, queue());
    if (change.now) selectors_.enqueue_matching(*change.now, queue());
  });
}

/// A replica set of a deployment does not decide for itself.
std::optional<Scale> DisruptionController::scale_of(const json::Value& pod) const {
  std::optional<Scale> scale;
  const std::string_view ns = kube::namespace_of(pod);
  constexpr int generations_max = 3;
  auto owner = kube::controller_of(pod);
  for (int i = 0; owner && i < generations_max; ++i) {
    const auto store = owners_.find(owner->kind);
    if (store == owners_.end()) break;
    const kube::ObjectPtr object = store->second->get(kube::make_key(ns, owner->name));
    if (!object || kube::uid_of(*object) != owner->uid) break;
    scale = {owner->uid, json::get_int(*object, "spec", "replicas").value_or(1)};
    owner = kube::controller_of(*object);
  }
  return scale;
}

Decision DisruptionController::reconcile(const std::string& key, WallTime now) {
  const kube::ObjectPtr budget = budgets_.get(key);
  if (!budget || kube::is_deleting(*budget)) return {};
  BudgetView view{.budget = budget, .pods = {}, .scale_of = [this](const json::Value& pod) {
                    return scale_of(pod);
                  }};
  view.pods = pods_.list_namespace(kube::namespace_of(*budget), pods_of(*budget));
  return reconcile_budget(view, now);
}

}  // namespace tripod::controllers
