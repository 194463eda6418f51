#include "firmware/controllers/storage/volumes.h"

#include "firmware/controllers/storage/binding.h"
#include "firmware/controllers/storage/protection.h"

namespace tripod::controllers {
namespace {

// Keys: "claim/default/data", "volume/pv-1", "pod/default/web-0", "attributes/fast".
constexpr std::string_view claim_prefix = "claim/";
constexpr std::string_view volume_prefix = "volume/";
constexpr std::string_view pod_prefix = "pod/";
constexpr std::string_view attributes_prefix = "attributes/";

std::string with(std::string_view prefix, std::string_view key) {
  return std::string(prefix) + std::string(key);
}

/// Only finalizers keep it.
bool is_shut_down(const json::Value& pod) {
  return json::get_int(pod, "metadata", "deletionGracePeriodSeconds") == 0;
}

}  // namespace

VolumeController::VolumeController(Hub& hub, bool has_local_provisioner)
    : Controller(hub, "volumes", "persistentvolume-controller"),
      claims_(hub.informer(kube::resources::claims).store()),
      volumes_(hub.informer(kube::resources::volumes).store()),
      classes_(hub.informer(kube::resources::storage_classes).store()),
      attributes_(hub.informer(attributes_classes).store()),
      pods_(hub.informer(kube::resources::pods).store()),
      nodes_(hub.informer(kube::resources::nodes).store()) {
  pods_.add_index("claim", [](const json::Value& pod, std::vector<std::string>& out) {
    for (const std::string& name : claims_of(pod))
      out.push_back(kube::make_key(kube::namespace_of(pod), name));
  });
  for (kube::Store* users : {&claims_, &volumes_}) {
    users->add_index("attributes", attributes_classes_of);
    users->add_handler([this](const kube::Change& change) {
      std::vector<std::string> names;
      if (change.before) attributes_classes_of(*change.before, names);
      for (const std::string& name : names) queue().add(with(attributes_prefix, name));
    });
  }
  attributes_.add_handler([this](const kube::Change& change) {
    queue().add(with(attributes_prefix, kube::name_of(change.latest())));
  });
  claims_.add_handler([this](const kube::Change& change) {
    queue().add(with(claim_prefix, kube::key_of(change.latest())));
    const auto volume = json::get_string(change.latest(), "spec", "volumeName");
    if (!volume.empty()) queue().add(with(volume_prefix, volume));
    if (change.now) return;
    // It may have had the name of a pod's ephemeral claim.
    for (const kube::ObjectPtr& pod : pods_.by_index("claim", kube::key_of(*change.before)))
      queue().add(with(pod_prefix, kube::key_of(*pod)));
  });
  volumes_.add_handler([this](const kube::Change& change) {
    queue().add(with(volume_prefix, kube::key_of(change.latest())));
    const std::string claim = claim_of(change.latest());
    if (claim.empty()) return retry_unbound();
    queue().add(with(claim_prefix, claim));
  });
  classes_.add_handler([this](const kube::Change&) { retry_unbound(); });
  pods_.add_handler([this](const kube::Change& change) { on_pod(change); });
  if (has_local_provisioner) rancher_claims_.emplace(hub, [this] { retry_unbound(); });
}

void VolumeController::retry_unbound() {
  for (const kube::ObjectPtr& claim : claims_.list()) {
    if (json::get_string(*claim, "status", "phase") != "Bound")
      queue().add(with(claim_prefix, kube::key_of(*claim)));
  }
}

void VolumeController::on_pod(const kube::Change& change) {
  const json::Value& pod = change.latest();
  if (!change.now || !change.before || is_shut_down(pod) || kube::is_pod_finished(pod)) {
    for (const std::string& name : claims_of(pod))
      queue().add(with(claim_prefix, kube::make_key(kube::namespace_of(pod), name)));
  }
  if (!change.before && !claims_to_make(pod).empty())
    queue().add(with(pod_prefix, kube::key_of(pod)));
}

Decision VolumeController::look_at_claim(const std::string& key, WallTime now) {
  const kube::ObjectPtr claim = claims_.get(key);
  if (!claim) return {};
  // A pod without a node starts nowhere once its claim is being deleted.
  const auto users = pods_.by_index("claim", key);
  const bool in_use = std::ranges::any_of(users, [&](const kube::ObjectPtr& pod) {
    // A pod that is deleted in the foreground waits for its ephemeral claims.
    const bool is_owner = kube::controller_uid(*claim) == kube::uid_of(*pod);
    return !json::get_string(*pod, "spec", "nodeName").empty() && !(is_owner && is_shut_down(*pod));
  });
  if (auto write = protect_claim(*claim, in_use)) {
    Decision decision;
    decision.writes.push_back(std::move(*write));
    return decision;
  }
  Decision hold = expire_hold(*claim, now);
  if (!hold.writes.empty()) return hold;
  const auto node = kube::annotation(*claim, "volume.kubernetes.io/selected-node");
  Decision decision = bind_claim({.claim = claim,
                                  .volumes = volumes_.list(),
                                  .classes = classes_.list(),
                                  .node = node.empty() ? nullptr : nodes_.get(node),
                                  .provisioner = choice_.provisioner});
  if (choice_.again_after) decision.look_again_in(*choice_.again_after);
  if (hold.again_after) decision.look_again_in(*hold.again_after);
  // The API refuses this write while a board has an older release, so nothing may depend on it.
  if (!decision.writes.empty() || decision.again_after) return decision;
  if (auto write = report_claim_use(*claim, users, now))
    decision.writes.push_back(std::move(*write));
  return decision;
}

Decision VolumeController::look_at_volume(const std::string& key) {
  const kube::ObjectPtr volume = volumes_.get(key);
  if (!volume) return {};
  if (auto write = protect_volume(*volume)) {
    Decision decision;
    decision.writes.push_back(std::move(*write));
    return decision;
  }
  const std::string claim = claim_of(*volume);
  return settle_volume({.volume = volume, .claim = claim.empty() ? nullptr : claims_.get(claim)});
}

Decision VolumeController::look_at_pod(const std::string& key) {
  Decision decision;
  const kube::ObjectPtr pod = pods_.get(key);
  if (!pod || !kube::is_pod_active(*pod)) return decision;
  for (json::Value& claim : claims_to_make(*pod)) {
    if (!claims_.get(kube::key_of(claim)))
      decision.writes.push_back(create(kube::resources::claims, std::move(claim)));
  }
  return decision;
}

Decision VolumeController::look_at_attributes(const std::string& key) {
  Decision decision;
  const kube::ObjectPtr attributes = attributes_.get(key);
  if (!attributes) return decision;
  const bool in_use =
      !claims_.by_index("attributes", key).empty() || !volumes_.by_index("attributes", key).empty();
  if (auto write = protect_attributes_class(*attributes, in_use))
    decision.writes.push_back(std::move(*write));
  return decision;
}

Task<kube::ApiResult<>> VolumeController::sync(std::string key) {
  if (rancher_claims_ && key.starts_with(claim_prefix))
    choice_ = CO_TRY(co_await rancher_claims_->choose(key.substr(claim_prefix.size())));
  co_return co_await Controller::sync(std::move(key));
}

Decision VolumeController::reconcile(const std::string& key, WallTime now) {
  const std::size_t slash = key.find('/') + 1;
  const std::string_view prefix = std::string_view(key).substr(0, slash);
  const std::string name = key.substr(slash);
  if (prefix == claim_prefix) return look_at_claim(name, now);
  if (prefix == attributes_prefix) return look_at_attributes(name);
  return prefix == volume_prefix ? look_at_volume(name) : look_at_pod(name);
}

}  // namespace tripod::controllers
