#include "firmware/controllers/devices/device_taints.h"

#include "firmware/controllers/devices/resource_claims.h"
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
  if (json::get_string(taint, "effect") != "NoExecute") return std::nullopt;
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
        keep_earlier(first, end_of_patience(result, taint, now));
    }
  }
  return first;
}

DeviceTaintController::DeviceTaintController(Hub& hub)
    : Controller(hub, "device_taint_eviction", "device-taint-eviction-controller"),
      pods_(hub.informer(kube::resources::pods).store()),
      claims_(hub.informer(resource_claims).store()),
      slices_(hub.informer(resource_slices).store()) {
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
  });
  claims_.add_handler([this](const kube::Change& change) {
    if (change.now) queue().add(kube::key_of(*change.now));
  });
  pods_.add_handler([this](const kube::Change& change) {
    if (!change.now) return;
    for (const std::string& name : resource_claims_of(*change.now))
      queue().add(kube::make_key(kube::namespace_of(*change.now), name));
  });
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

Decision DeviceTaintController::reconcile(const std::string& key, WallTime now) {
  Decision decision;
  const kube::ObjectPtr claim = claims_.get(key);
  if (!claim) return decision;
  std::optional<WallTime> first;
  for (const json::Value& result : results_of(*claim)) {
    for (const kube::ObjectPtr& slice : slices_.by_index(by_pool, pool_of_result(result))) {
      const auto when = eviction_time(*claim, *slice, now);
      if (when && !is_outdated(*slice)) keep_earlier(first, when);
    }
  }
  if (first && *first > now) decision.look_again_in(time_until(*first, now));
  if (!first || *first > now) return decision;
  for (const json::Value& user : json::items_of(*claim, "status", "reservedFor")) {
    const kube::ObjectPtr pod =
        pods_.get(kube::make_key(kube::namespace_of(*claim), json::get_string(user, "name")));
    if (pod && kube::uid_of(*pod) == json::get_string(user, "uid") && kube::is_pod_active(*pod) &&
        !json::get_string(*pod, "spec", "nodeName").empty())
      evict(*pod, now, decision);
  }
  return decision;
}

}  // namespace tripod::controllers
