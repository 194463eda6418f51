#include "firmware/controllers/storage/binding.h"

#include "firmware/kube/match/node_fit.h"
#include "firmware/kube/match/selector.h"
#include "firmware/kube/values/quantity.h"
#include "firmware/kube/volumes/storage_class.h"

namespace tripod::controllers {
namespace {

constexpr std::string_view completed = "pv.kubernetes.io/bind-completed";
constexpr std::string_view by_controller = "pv.kubernetes.io/bound-by-controller";
constexpr std::string_view provisioned_by = "pv.kubernetes.io/provisioned-by";
constexpr std::string_view provisioner = "volume.kubernetes.io/storage-provisioner";
constexpr std::string_view old_provisioner = "volume.beta.kubernetes.io/storage-provisioner";
constexpr std::string_view selected_node = "volume.kubernetes.io/selected-node";
constexpr std::string_view default_class = "storageclass.kubernetes.io/is-default-class";

std::string_view mode_of(const json::Value& object) {
  const std::string_view mode = json::get_string(object, "spec", "volumeMode");
  return mode.empty() ? "Filesystem" : mode;
}

kube::Quantity storage_of(const json::Value& object, json::Path path) {
  const json::Value* text = json::find(object, path);
  return kube::Quantity::parse(text ? json::as_string(*text) : "").value_or(kube::Quantity());
}
kube::Quantity size_of(const json::Value& volume) {
  return storage_of(volume, {"spec", "capacity", "storage"});
}

bool has_modes(const json::Value& volume, const json::Value& claim) {
  const json::Array* wanted = json::get_array(claim, "spec", "accessModes");
  const json::Array* present = json::get_array(volume, "spec", "accessModes");
  if (!wanted) return true;
  return std::ranges::all_of(*wanted, [&](const json::Value& mode) {
    return present && std::ranges::find(*present, mode) != present->end();
  });
}

bool have_same(const json::Value& volume, const json::Value& claim, std::string_view field) {
  return json::get_string(volume, "spec", field) == json::get_string(claim, "spec", field);
}

/// Why the volume will not do for the claim, even if it is kept for it; empty if it will.
std::string misfit(const json::Value& volume, const json::Value& claim) {
  if (kube::is_deleting(volume))
    return std::format("the volume is marked for deletion \"{}\"", kube::name_of(volume));
  if (size_of(volume) < storage_of(claim, {"spec", "resources", "requests", "storage"}))
    return "requested PV is too small";
  if (!have_same(volume, claim, "volumeAttributesClassName"))
    return "volumeAttributesClassName does not match";
  if (mode_of(volume) != mode_of(claim)) return "incompatible volumeMode";
  return has_modes(volume, claim) ? "" : "incompatible accessMode";
}

/// The smallest volume that will do; one that is kept for the claim comes first.
kube::ObjectPtr best_volume(const ClaimView& view, bool only_reserved) {
  const json::Value& claim = *view.claim;
  const json::Value* labels = json::find(claim, "spec", "selector");
  const auto selector = labels && !labels->is_null() ? kube::LabelSelector::from_object(labels)
                                                     : kube::LabelSelector();
  kube::ObjectPtr best;
  for (const kube::ObjectPtr& volume : view.volumes) {
    if (!misfit(*volume, claim).empty()) continue;
    if (!claim_of(*volume).empty()) {
      if (is_for(*volume, claim)) return volume;
      continue;
    }
    if (only_reserved || json::get_string(*volume, "status", "phase") != "Available") continue;
    if (!selector || !selector->matches(kube::labels_of(*volume))) continue;
    if (view.node &&
        !kube::allows_node(json::find(*volume, "spec", "nodeAffinity", "required"), *view.node))
      continue;
    if (kube::storage_class_of(*volume) != kube::storage_class_of(claim)) continue;
    if (!best || size_of(*volume) < size_of(*best)) best = volume;
  }
  return best;
}

void tell(Decision& decision, const json::Value& claim, kube::EventType type, std::string reason,
          std::string message) {
  decision.notes.push_back(
      note(kube::resources::claims, claim, type, std::move(reason), std::move(message)));
}

void set_phase(Decision& decision, const kube::Resource& resource, const json::Value& object,
               std::string_view phase) {
  if (json::get_string(object, "status", "phase") == phase) return;
  json::Value updated = object;
  json::set(updated, {"status", "phase"}, json::Value(phase));
  decision.writes.push_back(update_status(resource, std::move(updated)));
}

/// The next step towards the two being bound, if any is left.
void bind(Decision& decision, const json::Value& claim, const json::Value& volume) {
  if (json::get_string(volume, "spec", "claimRef", "uid") != kube::uid_of(claim)) {
    json::Value updated = volume;
    if (claim_of(volume).empty()) kube::set_annotation(updated, by_controller, "yes");
    json::Object reference{{"kind", "PersistentVolumeClaim"}, {"apiVersion", "v1"}};
    for (std::string_view field : {"namespace", "name", "uid", "resourceVersion"})
      reference[field] = json::get_string(claim, "metadata", field);
    json::set(updated, {"spec", "claimRef"}, std::move(reference));
    decision.writes.push_back(update(kube::resources::volumes, std::move(updated)));
    return;
  }
  if (json::get_string(volume, "status", "phase") != "Bound")
    return set_phase(decision, kube::resources::volumes, volume, "Bound");
  const bool named = json::get_string(claim, "spec", "volumeName") == kube::name_of(volume);
  if (!named || kube::annotation(claim, completed).empty()) {
    json::Value updated = claim;
    if (!named) kube::set_annotation(updated, by_controller, "yes");
    kube::set_annotation(updated, completed, "yes");
    json::set(updated, {"spec", "volumeName"}, json::Value(kube::name_of(volume)));
    decision.writes.push_back(update(kube::resources::claims, std::move(updated)));
    return;
  }
  if (json::get_string(claim, "status", "phase") == "Bound") return;
  json::Value updated = claim;
  json::set(updated, {"status", "phase"}, "Bound");
  if (const json::Value* modes = json::find(volume, "spec", "accessModes"))
    json::set(updated, {"status", "accessModes"}, *modes);
  if (const json::Value* capacity = json::find(volume, "spec", "capacity"))
    json::set(updated, {"status", "capacity"}, *capacity);
  // From here on, the resizer of the volume's driver keeps it.
  if (const json::Value* attributes = json::find(volume, "spec", "volumeAttributesClassName"))
    json::set(updated, {"status", "currentVolumeAttributesClassName"}, *attributes);
  decision.writes.push_back(update_status(kube::resources::claims, std::move(updated)));
}

/// A new claim names a volume that is free.
void bind_if_it_fits(Decision& decision, const json::Value& claim, const json::Value& volume) {
  std::string why = misfit(volume, claim);
  if (why.empty() && kube::storage_class_of(volume) != kube::storage_class_of(claim))
    why = "storageClassName does not match";
  if (why.empty()) return bind(decision, claim, volume);
  tell(decision, claim, kube::EventType::warning, "VolumeMismatch",
       std::format("Cannot bind to requested volume \"{}\": {}", kube::name_of(volume), why));
  set_phase(decision, kube::resources::claims, claim, "Pending");
}

const json::Value* class_of(const ClaimView& view) {
  const std::string_view name = kube::storage_class_of(*view.claim);
  for (const kube::ObjectPtr& each : view.classes) {
    if (!name.empty() && kube::name_of(*each) == name) return each.get();
  }
  return nullptr;
}

/// A claim that was made when there was no default class gets the one that has come since. True if
/// it does.
bool give_class(const ClaimView& view, Decision& decision) {
  const json::Value* present = json::find(*view.claim, "spec", "storageClassName");
  if ((present && !present->is_null()) || !kube::storage_class_of(*view.claim).empty())
    return false;
  const json::Value* latest = nullptr;
  for (const kube::ObjectPtr& each : view.classes) {
    if (kube::annotation(*each, default_class) != "true") continue;
    if (!latest || kube::created_at(*latest) < kube::created_at(*each)) latest = each.get();
  }
  if (!latest) return false;
  json::Value updated = *view.claim;
  json::set(updated, {"spec", "storageClassName"}, json::Value(kube::name_of(*latest)));
  decision.writes.push_back(update(kube::resources::claims, std::move(updated)));
  return true;
}

/// Asks the provisioner of the class for a volume, by an annotation.
void provision(const ClaimView& view, const json::Value& storage_class, Decision& decision) {
  const json::Value& claim = *view.claim;
  const std::string name(view.provisioner.value_or(json::get_string(storage_class, "provisioner")));
  if (name.empty()) return;
  if (name == "kubernetes.io/no-provisioner") {
    return tell(decision, claim, kube::EventType::normal, "FailedBinding",
                "no persistent volumes available for this claim and no storage class is set");
  }
  if (kube::annotation(claim, provisioner) != name) {
    json::Value updated = claim;
    kube::set_annotation(updated, provisioner, name);
    kube::set_annotation(updated, old_provisioner, name);
    decision.writes.push_back(update(kube::resources::claims, std::move(updated)));
  }
  tell(decision, claim, kube::EventType::normal, "ExternalProvisioning",
       std::format("Waiting for a volume to be created either by the external provisioner '{}' or "
                   "manually by the system administrator. If volume creation is delayed, please "
                   "verify that the provisioner is running and correctly registered.",
                   name));
}

void find_volume(const ClaimView& view, Decision& decision) {
  const json::Value& claim = *view.claim;
  const json::Value* storage_class = class_of(view);
  const bool waits =
      storage_class &&
      json::get_string(*storage_class, "volumeBindingMode") == "WaitForFirstConsumer" &&
      kube::annotation(claim, selected_node).empty();
  if (const kube::ObjectPtr volume = best_volume(view, waits))
    return bind(decision, claim, *volume);
  if (give_class(view, decision)) return;
  if (waits) {
    tell(decision, claim, kube::EventType::normal, "WaitForFirstConsumer",
         "waiting for first consumer to be created before binding");
  } else if (storage_class) {
    provision(view, *storage_class, decision);
  } else if (const auto name = kube::storage_class_of(claim); !name.empty()) {
    tell(decision, claim, kube::EventType::warning, "ProvisioningFailed",
         std::format("storageclass.storage.k8s.io \"{}\" not found", name));
  } else {
    tell(decision, claim, kube::EventType::normal, "FailedBinding",
         "no persistent volumes available for this claim and no storage class is set");
  }
  if (decision.writes.empty()) set_phase(decision, kube::resources::claims, claim, "Pending");
}

}  // namespace

std::string claim_of(const json::Value& volume) {
  const json::Value* reference = json::find(volume, "spec", "claimRef");
  if (!reference || !reference->is_object()) return {};
  return kube::make_key(json::get_string(*reference, "namespace"),
                        json::get_string(*reference, "name"));
}

bool is_for(const json::Value& volume, const json::Value& claim) {
  const std::string_view uid = json::get_string(volume, "spec", "claimRef", "uid");
  return claim_of(volume) == kube::key_of(claim) && (uid.empty() || uid == kube::uid_of(claim));
}

Decision bind_claim(const ClaimView& view) {
  Decision decision;
  const json::Value& claim = *view.claim;
  if (kube::is_deleting(claim)) return decision;
  const std::string_view name = json::get_string(claim, "spec", "volumeName");
  if (name.empty()) {
    find_volume(view, decision);
    return decision;
  }
  const auto found = std::ranges::find_if(
      view.volumes, [&](const kube::ObjectPtr& volume) { return kube::name_of(*volume) == name; });
  const bool was_bound = !kube::annotation(claim, completed).empty();
  // Whoever creates a claim can write the annotation, but not the status.
  const std::string_view phase = json::get_string(claim, "status", "phase");
  const bool has_fitted = was_bound && (phase == "Bound" || phase == "Lost");
  if (found == view.volumes.end()) {
    if (was_bound && phase != "Lost") {
      tell(decision, claim, kube::EventType::warning, "ClaimLost",
           "Bound claim has lost its PersistentVolume. Data on the volume is lost!");
    }
    set_phase(decision, kube::resources::claims, claim, was_bound ? "Lost" : "Pending");
  } else if (claim_of(**found).empty() && !has_fitted) {
    bind_if_it_fits(decision, claim, **found);
  } else if (claim_of(**found).empty() || is_for(**found, claim)) {
    bind(decision, claim, **found);
  } else if (was_bound) {
    if (phase != "Lost") {
      tell(decision, claim, kube::EventType::warning, "ClaimMisbound",
           "Two claims are bound to the same volume, this one is bound incorrectly");
    }
    set_phase(decision, kube::resources::claims, claim, "Lost");
  } else {
    tell(decision, claim, kube::EventType::warning, "FailedBinding",
         std::format("volume \"{}\" already bound to a different claim.", name));
    set_phase(decision, kube::resources::claims, claim, "Pending");
  }
  return decision;
}

Decision settle_volume(const VolumeView& view) {
  Decision decision;
  const json::Value& volume = *view.volume;
  const std::string_view uid = json::get_string(volume, "spec", "claimRef", "uid");
  const std::string_view phase = json::get_string(volume, "status", "phase");
  if (uid.empty()) {  // free, or kept for a claim that is still to come
    set_phase(decision, kube::resources::volumes, volume, "Available");
    return decision;
  }
  if (view.claim && kube::uid_of(*view.claim) == uid) {
    const std::string_view bound = json::get_string(*view.claim, "spec", "volumeName");
    if (bound == kube::name_of(volume)) {
      set_phase(decision, kube::resources::volumes, volume, "Bound");
    } else if (!bound.empty() && !kube::annotation(volume, by_controller).empty()) {
      json::Value updated = volume;  // the claim has another one
      json::erase(updated, {"spec", "claimRef"});
      json::erase(updated, {"metadata", "annotations", by_controller});
      decision.writes.push_back(update(kube::resources::volumes, std::move(updated)));
    }
    return decision;
  }
  const bool deletes =
      json::get_string(volume, "spec", "persistentVolumeReclaimPolicy") == "Delete";
  if (phase != "Failed") set_phase(decision, kube::resources::volumes, volume, "Released");
  if (!deletes || phase != "Released" || !kube::annotation(volume, provisioned_by).empty())
    return decision;
  const std::string why =
      std::format("error getting deleter volume plugin for volume \"{}\": no volume plugin matched",
                  kube::name_of(volume));
  json::Value updated = volume;
  json::set(updated, {"status", "phase"}, "Failed");
  json::set(updated, {"status", "message"}, json::Value(why));
  decision.writes.push_back(update_status(kube::resources::volumes, std::move(updated)));
  decision.notes.push_back(
      note(kube::resources::volumes, volume, kube::EventType::warning, "VolumeFailedDelete", why));
  return decision;
}

}  // namespace tripod::controllers
