#include "firmware/controllers/storage/protection.h"

#include "firmware/controllers/ownership/adoption.h"
#include "firmware/kube/volumes/claim_hold.h"
#include "firmware/kube/volumes/class_change.h"

namespace tripod::controllers {
namespace {

std::optional<Write> protect(const kube::Resource& resource, const json::Value& object,
                             std::string_view finalizer, bool in_use) {
  const bool has = kube::has_finalizer(object, finalizer);
  const bool wants = !kube::is_deleting(object) || in_use;
  // None is added to what is being deleted.
  if (has == wants || (!has && kube::is_deleting(object))) return std::nullopt;
  json::Value updated = object;
  if (wants) {
    kube::add_finalizer(updated, finalizer);
  } else {
    kube::remove_finalizer(updated, finalizer);
  }
  return update(resource, std::move(updated));
}

std::string ephemeral_name(const json::Value& pod, const json::Value& volume) {
  return std::format("{}-{}", kube::name_of(pod), json::get_string(volume, "name"));
}

}  // namespace

std::optional<Write> protect_claim(const json::Value& claim, bool in_use) {
  return protect(kube::resources::claims, claim, "kubernetes.io/pvc-protection", in_use);
}

std::optional<Write> protect_volume(const json::Value& volume) {
  return protect(kube::resources::volumes, volume, "kubernetes.io/pv-protection",
                 json::get_string(volume, "status", "phase") == "Bound");
}

std::optional<Write> protect_attributes_class(const json::Value& attributes, bool in_use) {
  return protect(attributes_classes, attributes, "kubernetes.io/vac-protection", in_use);
}

std::optional<Write> report_claim_use(const json::Value& claim,
                                      const std::vector<kube::ObjectPtr>& pods, WallTime now) {
  if (kube::is_deleting(claim) || json::get_string(claim, "status", "phase") != "Bound")
    return std::nullopt;
  const bool is_used = std::ranges::any_of(
      pods, [](const kube::ObjectPtr& pod) { return !kube::is_pod_finished(*pod); });
  const bool has_new_pod = std::ranges::any_of(pods, [](const kube::ObjectPtr& pod) {
    return json::get_string(*pod, "status", "phase") == "Pending";
  });
  if (is_used && !has_new_pod && !kube::condition(claim, "Unused")) return std::nullopt;
  const kube::Condition wanted =
      is_used ? kube::Condition{"Unused", "False", "PodUsingPVC", "A pod refers to this claim."}
              : kube::Condition{"Unused", "True", "NoPodsUsingPVC", "No pod refers to this claim."};
  if (kube::condition_status(claim, "Unused") == wanted.status) return std::nullopt;
  json::Value updated = claim;
  kube::set_condition(updated, wanted, now);
  return update_status(kube::resources::claims, std::move(updated));
}

Decision expire_hold(const json::Value& claim, WallTime now) {
  constexpr std::chrono::minutes hold_max{10};  // a later end comes from a wrong clock
  Decision decision;
  const std::string_view until = kube::annotation(claim, kube::held_until_annotation);
  if (until.empty() && kube::annotation(claim, kube::class_change::target_annotation).empty())
    return decision;
  const Duration left = time_until(parse_rfc3339(until).value_or(now), now);
  if (left > Duration::zero() && left <= hold_max) {
    decision.look_again_in(left);
    return decision;
  }
  json::Value released = claim;
  kube::class_change::release(released, kube::class_change::interrupted);
  decision.writes.push_back(update(kube::resources::claims, std::move(released)));
  return decision;
}

void attributes_classes_of(const json::Value& object, std::vector<std::string>& out) {
  for (const std::string_view name :
       {json::get_string(object, "spec", "volumeAttributesClassName"),
        json::get_string(object, "status", "currentVolumeAttributesClassName"),
        json::get_string(object, "status", "modifyVolumeStatus",
                         "targetVolumeAttributesClassName")}) {
    if (!name.empty()) out.emplace_back(name);
  }
}

std::vector<std::string> claims_of(const json::Value& pod) {
  std::vector<std::string> names;
  const json::Array* volumes = json::get_array(pod, "spec", "volumes");
  for (std::size_t i = 0; volumes && i < volumes->size(); ++i) {
    const json::Value& volume = (*volumes)[i];
    const auto name = json::get_string(volume, "persistentVolumeClaim", "claimName");
    if (!name.empty()) names.emplace_back(name);
    if (json::get_object(volume, "ephemeral")) names.push_back(ephemeral_name(pod, volume));
  }
  return names;
}

std::vector<json::Value> claims_to_make(const json::Value& pod) {
  std::vector<json::Value> claims;
  const json::Array* volumes = json::get_array(pod, "spec", "volumes");
  for (std::size_t i = 0; volumes && i < volumes->size(); ++i) {
    const json::Value* wanted = json::find((*volumes)[i], "ephemeral", "volumeClaimTemplate");
    if (!wanted || !wanted->is_object()) continue;
    json::Value claim = *wanted;
    json::set(claim, {"metadata", "name"}, json::Value(ephemeral_name(pod, (*volumes)[i])));
    json::set(claim, {"metadata", "namespace"}, json::Value(kube::namespace_of(pod)));
    json::ensure_array(claim, {"metadata", "ownerReferences"})
        .push_back(controller_reference(kube::resources::pods, pod));
    claims.push_back(std::move(claim));
  }
  return claims;
}

}  // namespace tripod::controllers
