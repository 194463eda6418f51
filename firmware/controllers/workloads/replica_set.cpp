#include "firmware/controllers/workloads/replica_set.h"

#include "firmware/controllers/shell/numbers.h"
#include "firmware/controllers/shell/write_budget.h"
#include "firmware/controllers/workloads/pod_ranking.h"
#include "firmware/kube/values/seconds.h"

namespace tripod::controllers {
namespace {

void create_pods(const ReplicaView& view, std::int64_t count, Decision& decision) {
  const json::Value& owner = *view.owner;
  decision.writes.push_back(check_owner(view.resource, owner));
  WriteBudget budget;
  for (std::uint64_t slot = 0; count > 0 && !budget.is_spent(); --count) {
    const std::string name =
        free_name(kube::name_of(owner), kube::uid_of(owner), slot, view.name_taken);
    budget.add(decision.writes,
               create_pod(view.resource, owner,
                          pod_from_template(view.resource, owner,
                                            json::find(owner, "spec", "template"), name)));
  }
}

void delete_pods(const ReplicaView& view, std::vector<kube::ObjectPtr> active, std::int64_t count,
                 WallTime now, Decision& decision) {
  for (const kube::ObjectPtr& pod :
       pods_to_delete(std::move(active), view.related, static_cast<std::size_t>(count), now)) {
    decision.writes.push_back(delete_pod(view.resource, *view.owner, *pod));
  }
}

bool has_template_labels(const json::Value& pod, const json::Object* wanted) {
  if (!wanted) return true;
  return std::ranges::all_of(*wanted, [&](const auto& each) {
    return kube::label(pod, each.key()) == json::as_string(each.value());
  });
}

void decide_status(const ReplicaView& view, const std::vector<kube::ObjectPtr>& active,
                   std::int64_t terminating, std::int64_t missing, WallTime now,
                   Decision& decision) {
  json::Value updated = *view.owner;
  const std::chrono::seconds min_ready =
      kube::saturating_seconds(json::get_int(updated, "spec", "minReadySeconds").value_or(0));
  const json::Object* labels =
      json::get_object(*view.owner, "spec", "template", "metadata", "labels");
  std::int64_t labeled = 0, ready = 0, available = 0;
  std::optional<Duration> wait;
  for (const kube::ObjectPtr& pod : active) {
    labeled += has_template_labels(*pod, labels);
    ready += kube::is_pod_ready(*pod);
    available += kube::is_pod_available(*pod, min_ready, now, &wait);
  }
  if (wait) decision.look_again_in(*wait + std::chrono::milliseconds(10));
  json::Object& status = json::ensure_object(updated, {"status"});
  status["replicas"] = std::ssize(active);
  set_count(status, "fullyLabeledReplicas", labeled);
  set_count(status, "readyReplicas", ready);
  set_count(status, "availableReplicas", available);
  if (view.resource == kube::resources::replica_sets) status["terminatingReplicas"] = terminating;
  set_count(status, "observedGeneration", kube::generation_of(updated));
  if (view.failure && missing != 0) {
    kube::set_condition(updated,
                        {.type = "ReplicaFailure",
                         .status = "True",
                         .reason = missing > 0 ? "FailedCreate" : "FailedDelete",
                         .message = *view.failure},
                        now);
  } else if (json::Value* all = json::find(updated, "status", "conditions");
             all && all->is_array()) {
    json::Array& conditions = all->get_array();
    for (auto each = conditions.begin(); each != conditions.end(); ++each) {
      if (json::get_string(*each, "type") != "ReplicaFailure") continue;
      conditions.erase(each);
      break;
    }
  }
  const json::Value* before = json::find(*view.owner, "status");
  if (json::equal_semantic(before, json::find(updated, "status"))) return;
  decision.writes.push_back(update_status(view.resource, std::move(updated)));
}

}  // namespace

Decision reconcile_replicas(const ReplicaView& view, WallTime now) {
  const json::Value& owner = *view.owner;
  Decision decision;
  const kube::LabelSelector selector = selector_of(view.resource, owner);
  if (!selects_template(selector, owner)) return decision;
  Claim claimed = claim(view.resource, owner, selector, kube::resources::pods, view.candidates);
  if (!claimed.writes.empty()) {
    decision.writes = std::move(claimed.writes);
    return decision;  // the caches change with each of these; then look again
  }
  std::vector<kube::ObjectPtr> active;
  std::ranges::copy_if(claimed.owned, std::back_inserter(active),
                       [](const kube::ObjectPtr& pod) { return kube::is_pod_active(*pod); });
  const std::int64_t wanted = json::get_int(owner, "spec", "replicas").value_or(1);
  const std::int64_t missing = wanted - std::ssize(active);
  const auto terminating = std::ranges::count_if(claimed.owned, [](const kube::ObjectPtr& pod) {
    return kube::is_deleting(*pod) && !kube::is_pod_finished(*pod);
  });
  decide_status(view, active, terminating, missing, now, decision);
  if (kube::is_deleting(owner)) return decision;
  if (missing > 0) {
    create_pods(view, missing, decision);
  } else if (missing < 0) {
    delete_pods(view, std::move(active), std::min(-missing, burst_max), now, decision);
  }
  return decision;
}

ReplicaSetController::ReplicaSetController(Hub& hub, const kube::Resource& resource,
                                           const PodNames& names)
    : Controller(hub,
                 resource == kube::resources::replica_sets ? "replicaset" : "replicationmanager",
                 resource == kube::resources::replica_sets ? "replicaset-controller"
                                                           : "replication-controller"),
      resource_(resource),
      owners_(hub.informer(resource).store()),
      pods_(hub.informer(kube::resources::pods).store()),
      names_(names) {
  follow(owners_, pods_, resource, queue());
}

std::vector<kube::ObjectPtr> ReplicaSetController::related_pods(const json::Value& owner) const {
  std::string_view controller = kube::controller_uid(owner);
  if (controller.empty()) return controlled_by(pods_, owner);
  std::vector<kube::ObjectPtr> all;
  for (const std::string& key : owners_.keys_by_index("owner", controller)) {
    const kube::ObjectPtr sibling = owners_.get(key);
    if (kube::namespace_of(*sibling) != kube::namespace_of(owner)) continue;
    std::ranges::copy(controlled_by(pods_, *sibling), std::back_inserter(all));
  }
  return all;
}

Decision ReplicaSetController::reconcile(const std::string& key, WallTime now) {
  kube::ObjectPtr owner = owners_.get(key);
  if (!owner) return {};
  std::vector<kube::ObjectPtr> candidates = claim_candidates(pods_, resource_, *owner);
  const bool may_delete =
      std::ssize(candidates) > json::get_int(*owner, "spec", "replicas").value_or(1);
  return reconcile_replicas(
      {.resource = resource_,
       .owner = owner,
       .candidates = std::move(candidates),
       .related = may_delete ? related_pods(*owner) : std::vector<kube::ObjectPtr>(),
       .name_taken = names_.in_namespace(kube::namespace_of(*owner)),
       .failure = failure(key)},
      now);
}

}  // namespace tripod::controllers
