#include "firmware/controllers/devices/device_taints.h"

#include "firmware/controllers/devices/resource_claims.h"
#include "firmware/controllers/devices/taint_rules.h"
#include "firmware/kube/nodes/device_key.h"
#include "firmware/kube/values/seconds.h"
#include "platform/json/items.h"

namespace tripod::controllers {
namespace {

constexpr kube::Resource resource_slices{"resource.k8s.io", "v1", "resourceslices", "ResourceSlice",
                                         false};
constexpr std::string_view by_pool = "pool";

std::string pool_of(const json::Value& slice) {
  return kube::make_key(json::get_string(slice, "spec", "driver"),
                        json::get_string(slice, "spec", "pool", "name"));
}

std::string pool_of_result(const json::Value& result) {
  return kube::make_key(json::get_string(result, "driver"), json::get_string(result, "pool"));
}

std::span<const json::Value> results_of(const json::Value& claim) {
  return json::items_of(claim, "status", "allocation", "devices", "results");
}

bool tolerates(const json::Value& toleration, const json::Value& taint) {
  const std::string_view effect = json::get_string(toleration, "effect");
  const std::string_view key = json::get_string(toleration, "key");
  return (effect.empty() || effect == "NoExecute") &&
         (key.empty() || key == json::get_string(taint, "key")) &&
         (json::get_string(toleration, "operator") == "Exists" ||
          json::get_string(toleration, "value") == json::get_string(taint, "value"));
}

/// The shortest of the tolerations counts, unless one has no end.
std::optional<WallTime> end_of_patience(const json::Value& result, const json::Value& taint,
                                        WallTime now) {
  std::optional<std::int64_t> shortest;
  for (const json::Value& toleration : json::items_of(result, "tolerations")) {
    if (!tolerates(toleration, taint)) continue;
    const auto seconds = json::get_int(toleration, "tolerationSeconds");
    if (!seconds) return std::nullopt;
    shortest = std::min(*seconds, shortest.value_or(*seconds));
  }
  return kube::add_seconds(kube::time_at(taint, {"timeAdded"}).value_or(now),
                           std::max<std::int64_t>(shortest.value_or(0), 0));
}

void keep_earlier(std::optional<WallTime>& first, std::optional<WallTime> other) {
  if (other && (!first || *other < *first)) first = other;
}

bool evicts(const json::Value& taint) {
  return json::get_string(taint, "effect") == "NoExecute";
}

const json::Value& taint_of(const json::Value& rule) {
  const json::Value* taint = json::find(rule, "spec", "taint");
  return taint ? *taint : rule;
}

/// When the pods of the claim must go if the rule has the effect NoExecute.
std::optional<WallTime> eviction_time_by_rule(const json::Value& claim, const json::Value& rule,
                                              WallTime now) {
  std::optional<WallTime> first;
  for (const json::Value& result : results_of(claim)) {
    if (kube::DeviceKey::of(result).is_selected_by(rule))
      keep_earlier(first, end_of_patience(result, taint_of(rule), now));
  }
  return first;
}

void evict(const json::Value& pod, WallTime now, Decision& decision) {
  Write why =
      patch(kube::resources::pods, pod,
            kube::disruption_patch(kube::generation_of(pod), "DeletionByDeviceTaintManager",
                                   "Device Taint manager: deleting due to NoExecute taint", now));
  why.subresource = "status";
  decision.writes.push_back(std::move(why));
  Write write = remove(kube::resources::pods, pod);
  write.on_success = note(kube::resources::pods, pod, kube::EventType::normal,
                          "DeviceTaintManagerEviction", "Marking for deletion");
  decision.writes.push_back(std::move(write));
}

}  // namespace

std::optional<WallTime> eviction_time(const json::Value& claim, const json::Value& slice,
                                      WallTime now) {
  std::optional<WallTime> first;
  for (const json::Value& result : results_of(claim)) {
    if (pool_of_result(result) != pool_of(slice)) continue;
    for (const json::Value& device : json::items_of(slice, "spec", "devices")) {
      if (json::get_string(device, "name") != json::get_string(result, "device")) continue;
      for (const json::Value& taint : json::items_of(device, "taints"))
        if (evicts(taint)) keep_earlier(first, end_of_patience(result, taint, now));
    }
  }
  return first;
}

DeviceTaintController::DeviceTaintController(Hub& hub)
    : Controller(hub, "device_taint_eviction", "device-taint-eviction-controller"),
      pods_(hub.informer(kube::resources::pods).store()),
      claims_(hub.informer(resource_claims).store()),
      slices_(hub.informer(resource_slices).store()),
      rules_(hub.informer(device_taint_rules).store()) {
  slices_.add_index(std::string(by_pool),
                    [](const json::Value& slice, std::vector<std::string>& out) {
                      out.push_back(pool_of(slice));
                    });
  claims_.add_index(std::string(by_pool),
                    [](const json::Value& claim, std::vector<std::string>& out) {
                      for (const json::Value& result : results_of(claim))
                        out.push_back(pool_of_result(result));
                    });
  slices_.add_handler([this](const kube::Change& change) {
    for (const kube::ObjectPtr& claim : claims_.by_index(by_pool, pool_of(change.latest())))
      queue().add(kube::key_of(*claim));
    enqueue_rules();
  });
  claims_.add_handler([this](const kube::Change& change) {
    if (change.now) queue().add(kube::key_of(*change.now));
    enqueue_rules();
  });
  pods_.add_handler([this](const kube::Change& change) {
    for (const std::string& name : resource_claims_of(change.latest())) {
      queue().add(kube::make_key(kube::namespace_of(change.latest()), name));
      enqueue_rules();
    }
  });
  rules_.add_handler([this](const kube::Change& change) {
    if (!change.now)
      return static_cast<void>(evicted_.erase(std::string(kube::uid_of(*change.before))));
    queue().add(kube::key_of(*change.now));
    if (!evicts(taint_of(*change.now))) return;
    for (const kube::ObjectPtr& claim : claims_.list()) queue().add(kube::key_of(*claim));
  });
}

void DeviceTaintController::enqueue_rules() {
  for (const kube::ObjectPtr& rule : rules_.list()) queue().add(kube::key_of(*rule));
}

/// Its pool has a newer generation.
bool DeviceTaintController::is_outdated(const json::Value& slice) const {
  const auto generation = [](const json::Value& of) {
    return json::get_int(of, "spec", "pool", "generation").value_or(0);
  };
  return std::ranges::any_of(
      slices_.by_index(by_pool, pool_of(slice)),
      [&](const kube::ObjectPtr& other) { return generation(*other) > generation(slice); });
}

std::vector<kube::ObjectPtr> DeviceTaintController::pods_of(const json::Value& claim) const {
  std::vector<kube::ObjectPtr> found;
  for (const json::Value& user : json::items_of(claim, "status", "reservedFor")) {
    kube::ObjectPtr pod =
        pods_.get(kube::make_key(kube::namespace_of(claim), json::get_string(user, "name")));
    if (pod && kube::uid_of(*pod) == json::get_string(user, "uid") && kube::is_pod_active(*pod) &&
        !json::get_string(*pod, "spec", "nodeName").empty())
      found.push_back(std::move(pod));
  }
  return found;
}

Decision DeviceTaintController::reconcile(const std::string& key, WallTime now) {
  if (const kube::ObjectPtr claim = claims_.get(key)) return reconcile_claim(*claim, now);
  if (const kube::ObjectPtr rule = rules_.get(key)) return reconcile_rule(*rule, now);
  return {};
}

Decision DeviceTaintController::reconcile_claim(const json::Value& claim, WallTime now) {
  Decision decision;
  const std::vector<kube::ObjectPtr> pods = pods_of(claim);
  std::optional<WallTime> first;
  for (const json::Value& result : results_of(claim)) {
    for (const kube::ObjectPtr& slice : slices_.by_index(by_pool, pool_of_result(result))) {
      const auto when = eviction_time(claim, *slice, now);
      if (when && !is_outdated(*slice)) keep_earlier(first, when);
    }
  }
  for (const kube::ObjectPtr& rule : rules_.list()) {
    if (!evicts(taint_of(*rule))) continue;
    const auto when = eviction_time_by_rule(claim, *rule, now);
    keep_earlier(first, when);
    if (!when || *when > now) continue;
    for (const kube::ObjectPtr& pod : pods)
      evicted_[std::string(kube::uid_of(*rule))].emplace(kube::uid_of(*pod));
  }
  if (first && *first > now) decision.look_again_in(time_until(*first, now));
  if (!first || *first > now) return decision;
  for (const kube::ObjectPtr& pod : pods) evict(*pod, now, decision);
  return decision;
}

Decision DeviceTaintController::reconcile_rule(const json::Value& rule, WallTime now) {
  RuleImpact impact;
  for (const kube::ObjectPtr& slice : slices_.list()) {
    if (is_outdated(*slice)) continue;
    for (const json::Value& device : json::items_of(*slice, "spec", "devices")) {
      impact.published_devices += kube::DeviceKey{json::get_string(*slice, "spec", "driver"),
                                                  json::get_string(*slice, "spec", "pool", "name"),
                                                  json::get_string(device, "name")}
                                      .is_selected_by(rule);
    }
  }
  std::set<std::string> pending;
  std::set<std::string> namespaces;
  for (const kube::ObjectPtr& claim : claims_.list()) {
    for (const json::Value& result : results_of(*claim))
      impact.allocated_devices += kube::DeviceKey::of(result).is_selected_by(rule);
    if (!eviction_time_by_rule(*claim, rule, now)) continue;
    for (const kube::ObjectPtr& pod : pods_of(*claim)) {
      pending.emplace(kube::uid_of(*pod));
      namespaces.emplace(kube::namespace_of(*pod));
    }
  }
  impact.pending_pods = pending.size();
  impact.pending_namespaces = namespaces.size();
  for (const std::string& uid : evicted_[std::string(kube::uid_of(rule))])
    impact.evicted_pods += !pending.contains(uid);
  return report_rule_impact(rule, impact, now);
}

}  // namespace tripod::controllers
