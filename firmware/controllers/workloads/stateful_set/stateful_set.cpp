#include "firmware/controllers/workloads/stateful_set/stateful_set.h"

#include "firmware/controllers/shell/numbers.h"
#include "firmware/controllers/workloads/revisions.h"
#include "firmware/controllers/workloads/stateful_set/plan.h"
#include "firmware/controllers/workloads/unselected.h"
#include "firmware/kube/values/seconds.h"

namespace tripod::controllers {
namespace stateful {

std::int64_t Plan::end() const {
  constexpr std::int64_t most = 1'000'000'000;
  return start() +
         std::clamp<std::int64_t>(json::get_int(owner, "spec", "replicas").value_or(1), 0, most);
}

bool Plan::is_available(const json::Value& pod) {
  std::optional<Duration> wait;
  const std::chrono::seconds min_ready =
      kube::saturating_seconds(json::get_int(owner, "spec", "minReadySeconds").value_or(0));
  const bool available = json::get_string(pod, "status", "phase") == "Running" &&
                         kube::is_pod_available(pod, min_ready, now, &wait);
  if (wait) decision.look_again_in(*wait + std::chrono::milliseconds(10));
  return available;
}

namespace {

bool is_ready(const json::Value& pod) {
  return json::get_string(pod, "status", "phase") == "Running" && kube::is_pod_ready(pod);
}

std::string_view revision_of_pod(const json::Value& pod) {
  return kube::label(pod, revision_label);
}

Write with_notes(const Plan& plan, Write write, std::string_view verb, std::string_view reason,
                 std::string_view pod) {
  const std::string about =
      std::format("{} Pod {} in StatefulSet {} ", verb, pod, kube::name_of(plan.owner));
  write.parallel = !plan.ordered();
  write.on_success = note(kube::resources::stateful_sets, plan.owner, kube::EventType::normal,
                          std::format("Successful{}", reason), about + "successful");
  write.on_failure = note(kube::resources::stateful_sets, plan.owner, kube::EventType::warning,
                          std::format("Failed{}", reason), about + "failed error: ");
  return write;
}

void delete_at(Plan& plan, const json::Value& pod) {
  plan.budget.add(plan.writes, with_notes(plan, remove(kube::resources::pods, pod), "delete",
                                          "Delete", kube::name_of(pod)));
}

void create_at(Plan& plan, std::int64_t ordinal) {
  const std::size_t claims_before = plan.claims.size();
  if (!make_claims(plan, ordinal)) {
    plan.decision.look_again_in(std::chrono::seconds(5));
    return;
  }
  if (plan.claims.size() == claims_before) plan.has_overdue_pod = true;
  json::Value pod = pod_at(plan, ordinal);
  const std::string name(kube::name_of(pod));
  plan.budget.add(plan.writes, with_notes(plan, create(kube::resources::pods, std::move(pod)),
                                          "create", "Create", name));
}

/// An adopted pod learns who it is.
void label_name(Plan& plan, const json::Value& pod) {
  constexpr std::string_view label = "statefulset.kubernetes.io/pod-name";
  if (kube::label(pod, label) == kube::name_of(pod)) return;
  json::Value body = json::Object();
  kube::set_label(body, label, kube::name_of(pod));
  plan.budget.add(plan.writes, patch(kube::resources::pods, pod, std::move(body)));
}

/// Looks after one place that is to be filled. True: those behind it have to wait.
bool fill(Plan& plan, std::int64_t ordinal) {
  const auto found = plan.pods.find(ordinal);
  if (found == plan.pods.end()) {
    create_at(plan, ordinal);
    return plan.ordered();
  }
  const json::Value& pod = *found->second;
  if (kube::is_pod_finished(pod)) {
    if (!kube::is_deleting(pod)) delete_at(plan, pod);
    return plan.ordered();
  }
  if (json::get_string(pod, "status", "phase") == "Pending") make_claims(plan, ordinal);
  if (plan.ordered() && (kube::is_deleting(pod) || !plan.is_available(pod))) return true;
  settle_claims(plan, ordinal, pod);
  label_name(plan, pod);
  return false;
}

/// Every place gets its pod, some at a time. True: that is not done yet.
bool fill_all(Plan& plan) {
  std::int64_t empty = 0;
  for (std::int64_t ordinal = plan.start(); ordinal < plan.end(); ++ordinal) {
    if (!plan.pods.contains(ordinal) && ++empty > burst_max) return true;
    if (fill(plan, ordinal)) return true;
    if (plan.budget.is_spent()) return true;
  }
  return !plan.writes.empty();
}

/// Pods behind the last place go, the last one first. True: some are left. One that is not well
/// waits, as upstream, but not one that has ended, which never gets well.
bool empty_rest(Plan& plan) {
  const json::Value* first_unwell = nullptr;
  for (const auto& [ordinal, pod] : plan.pods) {
    if (!first_unwell && !plan.wants(ordinal) && !plan.is_available(*pod)) first_unwell = pod.get();
  }
  bool left = false;
  for (auto each = plan.pods.rbegin(); each != plan.pods.rend(); ++each) {
    const json::Value& pod = *each->second;
    if (plan.wants(each->first)) continue;
    left = true;
    if (!kube::is_deleting(pod)) {
      if (plan.budget.is_spent() || !settle_claims(plan, each->first, pod)) return true;
      const bool may_recover = !kube::is_pod_finished(pod) && &pod != first_unwell;
      if (plan.ordered() && !plan.is_available(pod) && may_recover) return true;
      delete_at(plan, pod);
    }
    if (plan.ordered()) return true;
  }
  return left;
}

/// Pods of other revisions go, the last one first, while no more than maxUnavailable are away.
/// Those that are unavailable anyway go at once. A set without that field, as earlier releases
/// stored them, waits at the last pod that is away: the reboots of an update must not roll it on.
void roll(Plan& plan) {
  const json::Value* rolling = json::find(plan.owner, "spec", "updateStrategy", "rollingUpdate");
  if (json::get_string(plan.owner, "spec", "updateStrategy", "type") == "OnDelete") return;
  const std::int64_t partition = rolling ? json::get_int(*rolling, "partition").value_or(0) : 0;
  const std::int64_t replicas = plan.end() - plan.start();
  const json::Value* most = rolling ? json::find(*rolling, "maxUnavailable") : nullptr;
  std::int64_t budget = std::max<std::int64_t>(1, scaled(most, replicas, false).value_or(1));
  const auto is_away = [&plan](const json::Value& pod) {
    return kube::is_deleting(pod) || !plan.is_available(pod);
  };
  for (const auto& [ordinal, pod] : plan.pods)
    budget -= most && plan.wants(ordinal) && is_away(*pod);
  for (auto each = plan.pods.rbegin(); each != plan.pods.rend(); ++each) {
    if (!plan.wants(each->first)) continue;
    if (each->first < plan.start() + partition || plan.budget.is_spent()) return;
    const json::Value& pod = *each->second;
    const bool is_outdated = revision_of_pod(pod) != plan.updated && !kube::is_deleting(pod);
    if (is_outdated && (is_away(pod) || budget > 0)) {
      budget -= !is_away(pod);
      delete_at(plan, pod);
    }
    if (!most && (is_outdated || is_away(pod))) return;
  }
}

void decide_status(Plan& plan) {
  std::int64_t ready = 0, available = 0, current = 0, updated = 0;
  for (const auto& [ordinal, pod] : plan.pods) {
    ready += is_ready(*pod);
    available += plan.is_available(*pod);
    if (kube::is_deleting(*pod)) continue;
    current += revision_of_pod(*pod) == plan.current;
    updated += revision_of_pod(*pod) == plan.updated;
  }
  const std::int64_t replicas = std::ssize(plan.pods);
  std::string_view current_name = plan.current;
  if (updated == replicas && ready == replicas) {
    current = updated;
    current_name = plan.updated;
  }
  json::Value object = plan.owner;
  json::Object& status = json::ensure_object(object, {"status"});
  status["replicas"] = replicas;
  status["availableReplicas"] = available;
  set_count(status, "readyReplicas", ready);
  set_count(status, "currentReplicas", current);
  set_count(status, "updatedReplicas", updated);
  set_count(status, "observedGeneration", kube::generation_of(object));
  status["currentRevision"] = current_name;
  status["updateRevision"] = plan.updated;
  if (!status.contains("collisionCount")) status["collisionCount"] = 0;
  if (json::equal_semantic(json::find(plan.owner, "status"), json::find(object, "status"))) return;
  plan.decision.writes.push_back(update_status(kube::resources::stateful_sets, std::move(object)));
}

/// Claims come before the pods that use them, and a live look at the set before either.
void write_all(Plan& plan) {
  const bool makes =
      !plan.claims.empty() || std::ranges::any_of(plan.writes, [](const Write& write) {
        return write.verb == Write::Verb::create;
      });
  std::vector<Write>& writes = plan.decision.writes;
  if (makes) writes.push_back(check_owner(kube::resources::stateful_sets, plan.owner));
  std::ranges::move(plan.claims, std::back_inserter(writes));
  if (!plan.claims.empty())
    writes.push_back(check_owner(kube::resources::stateful_sets, plan.owner));
  std::ranges::move(plan.writes, std::back_inserter(writes));
  // Writes to claims do not put the set in the queue.
  if (plan.budget.is_spent()) plan.decision.look_again_in(Duration::zero());
}

}  // namespace
}  // namespace stateful

namespace {

using stateful::Plan;

/// Only pods called after the set can belong to it.
std::vector<kube::ObjectPtr> named_after(const json::Value& owner,
                                         std::vector<kube::ObjectPtr> pods) {
  std::erase_if(pods, [&](const kube::ObjectPtr& pod) {
    return stateful::ordinal_of(kube::name_of(owner), kube::name_of(*pod)) < 0;
  });
  return pods;
}

const json::Value& current_revision(const json::Value& owner, const Revisions& revisions) {
  const std::string_view name = json::get_string(owner, "status", "currentRevision");
  for (const kube::ObjectPtr& each : revisions.all) {
    if (kube::name_of(*each) == name) return *each;
  }
  return *revisions.latest;
}

}  // namespace

Decision reconcile_stateful_set(const StatefulSetView& view, WallTime now) {
  constexpr const kube::Resource& resource = kube::resources::stateful_sets;
  const json::Value& owner = *view.owner;
  const kube::LabelSelector selector = selector_of(resource, owner);
  Decision decision;
  Claim pods =
      claim(resource, owner, selector, kube::resources::pods, named_after(owner, view.pods));
  Claim owned =
      claim(resource, owner, selector, kube::resources::controller_revisions, view.revisions);
  std::ranges::move(pods.writes, std::back_inserter(decision.writes));
  std::ranges::move(owned.writes, std::back_inserter(decision.writes));
  decision.look_again_in(Duration::zero());  // once the revisions are as they should be
  if (!decision.writes.empty()) return decision;
  Revisions revisions =
      sort_revisions(resource, owner, std::move(owned.owned), view.revision_taken);
  if (kube::is_deleting(owner)) {
    decision.again_after.reset();
  } else {
    decision.writes = std::move(revisions.writes);
  }
  if (revisions.is_unselected)
    return {.notes = {unselected_note(resource, owner, kube::resources::controller_revisions)}};
  if (!revisions.latest) return decision;
  const json::Value& current = current_revision(owner, revisions);
  Plan plan{.view = view,
            .owner = owner,
            .now = now,
            .current = std::string(kube::name_of(current)),
            .updated = std::string(kube::name_of(*revisions.latest)),
            .current_template = template_of(current),
            .updated_template = template_of(*revisions.latest),
            .pods = {},
            .claims = {},
            .writes = {},
            .decision = {}};
  for (const kube::ObjectPtr& pod : pods.owned)
    plan.pods[stateful::ordinal_of(kube::name_of(owner), kube::name_of(*pod))] = pod;
  stateful::decide_status(plan);
  if (kube::is_deleting(owner)) return std::move(plan.decision);
  if (!stateful::fill_all(plan) && !stateful::empty_rest(plan)) stateful::roll(plan);
  stateful::write_all(plan);
  std::set<std::string_view> live{plan.current, plan.updated};
  for (const kube::ObjectPtr& pod : pods.owned) live.insert(kube::label(*pod, revision_label));
  remove_old_revisions(owner, revisions, live, plan.decision);
  return std::move(plan.decision);
}

StatefulSetController::StatefulSetController(Hub& hub)
    : Controller(hub, "statefulset", "statefulset-controller"),
      owners_(hub.informer(kube::resources::stateful_sets).store()),
      pods_(hub.informer(kube::resources::pods).store()),
      revisions_(hub.informer(kube::resources::controller_revisions).store()),
      claims_(hub.informer(kube::resources::claims).store()) {
  follow(owners_, pods_, kube::resources::stateful_sets, queue());
}

Decision StatefulSetController::reconcile(const std::string& key, WallTime now) {
  const kube::ObjectPtr owner = owners_.get(key);
  if (!owner) return {};
  const std::string ns(kube::namespace_of(*owner));
  return reconcile_stateful_set(
      {.owner = owner,
       .pods = claim_candidates(pods_, kube::resources::stateful_sets, *owner),
       .revisions = revision_candidates(revisions_, kube::resources::stateful_sets, *owner),
       .claim = [&](const std::string& name) { return claims_.get(kube::make_key(ns, name)); },
       .revision_taken =
           [&](const std::string& name) {
             return revisions_.get(kube::make_key(ns, name)) != nullptr;
           }},
      now);
}

}  // namespace tripod::controllers
