// Which daemon pods go and come: as upstream's podsShouldBeOnNode and rollingUpdate.

#include "firmware/controllers/shell/numbers.h"
#include "firmware/controllers/workloads/daemon_set/plan.h"
#include "firmware/kube/values/seconds.h"

namespace tripod::controllers::daemons {
namespace {

const json::Value* rolling_field(const json::Value& owner, std::string_view field) {
  return json::find(owner, "spec", "updateStrategy", "rollingUpdate", field);
}

/// Percentages round up, and are of the nodes that are to have a pod.
std::int64_t allowed(const Plan& plan, std::string_view field, std::int64_t otherwise) {
  const auto wanted =
      std::ranges::count_if(plan.fits, [](const auto& each) { return each.second.starts; });
  return scaled(rolling_field(plan.owner, field), wanted, true).value_or(otherwise);
}

bool allows_surge(const Plan& plan) {
  return json::get_string(plan.owner, "spec", "updateStrategy", "type") == "RollingUpdate" &&
         allowed(plan, "maxSurge", 0) > 0;
}

void tell(Plan& plan, kube::EventType type, std::string reason, std::string message) {
  plan.decision.notes.push_back(
      note(kube::resources::daemon_sets, plan.owner, type, std::move(reason), std::move(message)));
}

/// A pod that has ended makes room for another; not at once if pods keep failing there.
void remove_finished(Plan& plan, const std::string& node, const kube::ObjectPtr& pod) {
  const std::string key = kube::key_of(*pod);
  if (json::get_string(*pod, "status", "phase") == "Succeeded") {
    tell(plan, kube::EventType::normal, "SucceededDaemonPod",
         std::format("Found succeeded daemon pod {} on node {}, will try to delete it", key, node));
  } else if (const Duration wait = plan.view.patience(node); wait > Duration::zero()) {
    plan.decision.look_again_in(wait);
    return;
  } else {
    tell(plan, kube::EventType::warning, "FailedDaemonPod",
         std::format("Found failed daemon pod {} on node {}, will try to kill it", key, node));
  }
  plan.ending.push_back(pod);
}

/// Two may run side by side for a while: an old one that is ready, and a new one that is not yet.
void keep_pair(Plan& plan, const std::vector<kube::ObjectPtr>& running) {
  kube::ObjectPtr oldest_new;
  kube::ObjectPtr oldest_old;
  for (const kube::ObjectPtr& pod : running) {
    kube::ObjectPtr& oldest = plan.is_new(*pod) ? oldest_new : oldest_old;
    if (oldest) {
      plan.ending.push_back(pod);
    } else {
      oldest = pod;
    }
  }
  if (oldest_new && oldest_old &&
      (!kube::is_pod_ready(*oldest_old) || plan.is_available(*oldest_new)))
    plan.ending.push_back(oldest_old);
}

void balance_node(Plan& plan, const std::string& node, Fit fit, bool surge) {
  const auto found = plan.pods.find(node);
  const bool exists = found != plan.pods.end();
  if (fit.starts && !exists) {
    plan.starting.push_back(node);
    return;
  }
  if (!exists) return;
  std::vector<kube::ObjectPtr> running;
  for (const kube::ObjectPtr& pod : found->second) {
    if (kube::is_deleting(*pod)) continue;
    if (!fit.stays) {
      plan.ending.push_back(pod);
    } else if (kube::is_pod_finished(*pod)) {
      remove_finished(plan, node, pod);
    } else {
      running.push_back(pod);
    }
  }
  if (!fit.stays) return;
  if (surge && running.empty() && fit.starts) {
    plan.starting.push_back(node);
  } else if (surge && running.size() > 1) {
    keep_pair(plan, running);
  } else if (!surge) {
    for (std::size_t i = 1; i < running.size(); ++i) plan.ending.push_back(running[i]);
  }
}

/// The new and the old pod of a node. False: more than that, which balance() clears up first.
bool split(const Plan& plan, const std::vector<kube::ObjectPtr>& pods, kube::ObjectPtr& updated,
           kube::ObjectPtr& old) {
  for (const kube::ObjectPtr& pod : pods) {
    if (kube::is_deleting(*pod)) continue;
    kube::ObjectPtr& slot = plan.is_new(*pod) ? updated : old;
    if (slot) return false;
    slot = pod;
  }
  return true;
}

std::vector<kube::ObjectPtr> pods_on(const Plan& plan, const std::string& node) {
  const auto found = plan.pods.find(node);
  return found == plan.pods.end() ? std::vector<kube::ObjectPtr>() : found->second;
}

/// Old pods make room for new ones; no more than `limit` nodes are without an available pod.
void replace(Plan& plan, std::int64_t limit) {
  std::int64_t unavailable = 0;
  std::vector<kube::ObjectPtr> candidates;
  for (const auto& [node, fit] : plan.fits) {
    const std::vector<kube::ObjectPtr> pods = pods_on(plan, node);
    if (!fit.starts && pods.empty()) continue;
    kube::ObjectPtr updated;
    kube::ObjectPtr old;
    if (!split(plan, pods, updated, old) || !updated == !old) {
      ++unavailable;
    } else if (updated) {
      unavailable += !plan.is_available(*updated);
    } else if (!plan.is_available(*old)) {
      plan.ending.push_back(old);
    } else {
      candidates.push_back(old);
    }
  }
  for (std::size_t i = 0; i < candidates.size() && unavailable < limit; ++i, ++unavailable)
    plan.ending.push_back(candidates[i]);
}

/// New pods come first; old ones go when those are available.
void surge_over(Plan& plan, std::int64_t limit) {
  std::int64_t surging = 0;
  std::vector<std::string> candidates;
  for (const auto& [node, fit] : plan.fits) {
    kube::ObjectPtr updated;
    kube::ObjectPtr old;
    if (!split(plan, pods_on(plan, node), updated, old)) {
      ++surging;
    } else if (!old) {
      continue;
    } else if (updated) {
      if (plan.is_available(*updated)) {
        plan.ending.push_back(old);
      } else {
        ++surging;
      }
    } else if (fit.starts) {
      (plan.is_available(*old) ? candidates : plan.starting).push_back(node);
    }
  }
  for (std::size_t i = 0; i < candidates.size() && surging < limit; ++i, ++surging)
    plan.starting.push_back(candidates[i]);
}

}  // namespace

bool Plan::is_new(const json::Value& pod) const {
  return kube::label(pod, "controller-revision-hash") == hash;
}

bool Plan::is_available(const json::Value& pod) {
  std::optional<Duration> wait;
  const std::chrono::seconds min_ready =
      kube::saturating_seconds(json::get_int(owner, "spec", "minReadySeconds").value_or(0));
  const bool available = kube::is_pod_available(pod, min_ready, now, &wait);
  if (wait) decision.look_again_in(*wait + std::chrono::milliseconds(10));
  return available;
}

void balance(Plan& plan) {
  const bool surge = allows_surge(plan);
  for (const auto& [node, fit] : plan.fits) balance_node(plan, node, fit, surge);
  // A pod for a node that is gone would wait for ever.
  for (const auto& [node, pods] : plan.pods) {
    if (plan.fits.contains(node)) continue;
    for (const kube::ObjectPtr& pod : pods) {
      if (json::get_string(*pod, "spec", "nodeName").empty() && !kube::is_deleting(*pod))
        plan.ending.push_back(pod);
    }
  }
}

void roll(Plan& plan) {
  if (json::get_string(plan.owner, "spec", "updateStrategy", "type") == "OnDelete") return;
  const std::int64_t surge = allowed(plan, "maxSurge", 0);
  if (surge > 0) return surge_over(plan, surge);
  replace(plan, std::max<std::int64_t>(1, allowed(plan, "maxUnavailable", 1)));
}

}  // namespace tripod::controllers::daemons
