#include "firmware/scheduler/plugins/volumes.h"

#include "firmware/kube/values/quantity.h"
#include "firmware/kube/volumes/claim_hold.h"
#include "firmware/kube/volumes/replicated_volumes.h"
#include "firmware/kube/volumes/storage_class.h"
#include "platform/json/items.h"

namespace tripod::scheduler {
namespace {

/// The last two are the old names of the first two.
constexpr std::string_view zone_labels[] = {
    "topology.kubernetes.io/zone", "topology.kubernetes.io/region",
    "failure-domain.beta.kubernetes.io/zone", "failure-domain.beta.kubernetes.io/region"};

kube::ObjectPtr find_claim(const Volumes& stores, const PodInfo& pod, const std::string& name) {
  return stores.claims.get(kube::make_key(pod.name_space(), name));
}

bool is_bound(const json::Value& claim) {
  return !json::get_string(claim, "spec", "volumeName").empty() &&
         !kube::annotation(claim, "pv.kubernetes.io/bind-completed").empty();
}

kube::ObjectPtr class_of(const Volumes& stores, const json::Value& claim) {
  return stores.classes.get(kube::storage_class_of(claim));
}

bool waits_for_pod(const Volumes& stores, const json::Value& claim) {
  const kube::ObjectPtr storage_class = class_of(stores, claim);
  return storage_class &&
         json::get_string(*storage_class, "volumeBindingMode") == "WaitForFirstConsumer";
}

/// Labels of a volume may name several zones: "a__b". A node without any such label is in all.
bool is_in_zone(const json::Value& volume, const NodeInfo& node) {
  if (std::ranges::none_of(zone_labels,
                           [&](std::string_view key) { return node.label(key).has_value(); }))
    return true;
  for (std::size_t i = 0; i < std::size(zone_labels); ++i) {
    std::string_view zones = kube::label(volume, zone_labels[i]);
    if (zones.empty()) continue;
    auto here = node.label(zone_labels[i]);
    if (!here) here = node.label(zone_labels[i % 2]);
    bool found = false;
    while (here && !zones.empty()) {
      const std::size_t end = std::min(zones.find("__"), zones.size());
      found = found || zones.substr(0, end) == *here;
      zones.remove_prefix(std::min(end + 2, zones.size()));
    }
    if (!found) return false;
  }
  return true;
}

bool reaches(const json::Value& volume, const NodeInfo& node) {
  const json::Value* required = json::find(volume, "spec", "nodeAffinity", "required");
  return !required || required->is_null() || allows(*required, node);
}

kube::Quantity size_of(const json::Value* text) {
  return kube::Quantity::parse(text ? json::as_string(*text) : "").value_or(kube::Quantity());
}

kube::Quantity size_of_volume(const json::Value& volume) {
  return size_of(json::find(volume, "spec", "capacity", "storage"));
}

kube::Quantity size_of_claim(const json::Value& claim) {
  return size_of(json::find(claim, "spec", "resources", "requests", "storage"));
}

bool has_mode(const json::Value& object, std::string_view mode) {
  const json::Array* modes = json::get_array(object, "spec", "accessModes");
  return modes && std::ranges::any_of(*modes, [mode](const json::Value& each) {
           return json::as_string(each) == mode;
         });
}

/// What must hold of any volume for the claim, also of one that is kept for it.
bool can_serve(const json::Value& volume, const json::Value& claim) {
  const auto is_block = [](const json::Value& object) {
    return json::get_string(object, "spec", "volumeMode") == "Block";
  };
  const json::Array* modes = json::get_array(claim, "spec", "accessModes");
  for (std::size_t i = 0; modes && i < modes->size(); ++i) {
    if (!has_mode(volume, json::as_string((*modes)[i]))) return false;
  }
  return !kube::is_deleting(volume) && is_block(volume) == is_block(claim) &&
         json::get_string(volume, "spec", "volumeAttributesClassName") ==
             json::get_string(claim, "spec", "volumeAttributesClassName") &&
         size_of_volume(volume) >= size_of_claim(claim);
}

bool is_kept_for(const json::Value& reference, const json::Value& claim) {
  const std::string_view uid = json::get_string(reference, "uid");
  return json::get_string(reference, "name") == kube::name_of(claim) &&
         json::get_string(reference, "namespace") == kube::namespace_of(claim) &&
         (uid.empty() || uid == kube::uid_of(claim));
}

const json::Value* claim_reference(const json::Value& volume) {
  const json::Value* reference = json::find(volume, "spec", "claimRef");
  return reference && reference->is_object() ? reference : nullptr;
}

/// The volume that is kept for the claim, wherever it is. Else the smallest free one that the node
/// reaches and that no other claim of the pod has `chosen`.
kube::ObjectPtr find_volume(const Volumes& stores, const json::Value& claim, const NodeInfo& node,
                            const std::set<std::string_view>& chosen) {
  const json::Value* labels = json::find(claim, "spec", "selector");
  const auto selector = labels && !labels->is_null() ? kube::LabelSelector::from_object(labels)
                                                     : kube::LabelSelector();
  kube::ObjectPtr best;
  for (const kube::ObjectPtr& volume : stores.volumes.list()) {
    if (const json::Value* reference = claim_reference(*volume)) {
      if (is_kept_for(*reference, claim) && can_serve(*volume, claim)) return volume;
      continue;
    }
    const std::string_view name = kube::name_of(*volume);
    if (const auto promise = stores.promised.find(name); promise != stores.promised.end()) {
      if (promise->second == kube::key_of(claim)) return volume;
      continue;
    }
    const bool fits = json::get_string(*volume, "status", "phase") == "Available" &&
                      kube::storage_class_of(*volume) == kube::storage_class_of(claim) &&
                      !chosen.contains(name) && can_serve(*volume, claim) && selector &&
                      selector->matches(kube::labels_of(*volume)) && reaches(*volume, node);
    if (fits && (!best || size_of_volume(*volume) < size_of_volume(*best))) best = volume;
  }
  return best;
}

bool can_provision(const json::Value& storage_class, const NodeInfo& node) {
  if (json::get_string(storage_class, "provisioner") == "kubernetes.io/no-provisioner")
    return false;
  // Only the built-in class of this provisioner is sure to say so in allowedTopologies.
  if (json::get_string(storage_class, "provisioner") == kube::replicated::driver &&
      node.label(kube::replicated::node_label) != "true")
    return false;
  const json::Array* topologies = json::get_array(storage_class, "allowedTopologies");
  if (!topologies || topologies->empty()) return true;
  return std::ranges::any_of(*topologies, [&](const json::Value& term) {
    const json::Array* labels = json::get_array(term, "matchLabelExpressions");
    return !labels || std::ranges::all_of(*labels, [&](const json::Value& each) {
      const auto here = node.label(json::get_string(each, "key"));
      const json::Array* values = json::get_array(each, "values");
      return here && values && std::ranges::any_of(*values, [&](const json::Value& value) {
               return json::as_string(value) == *here;
             });
    });
  });
}

/// Its driver reports in CSIStorageCapacities how much room it has.
bool tracks_capacity(const Volumes& stores, const json::Value& storage_class,
                     const json::Value& claim) {
  const kube::ObjectPtr driver =
      stores.csi_drivers.get(json::get_string(storage_class, "provisioner"));
  return driver && json::get_bool(*driver, "spec", "storageCapacity") &&
         json::find(claim, "spec", "resources", "requests", "storage");
}

/// One within the node's reach that is large enough for the claim; null if there is none.
kube::ObjectPtr find_capacity(const Volumes& stores, const json::Value& claim,
                              const NodeInfo& node) {
  for (const kube::ObjectPtr& each : stores.capacities.list()) {
    if (json::get_string(*each, "storageClassName") != kube::storage_class_of(claim)) continue;
    const json::Value* largest = json::find(*each, "maximumVolumeSize");
    if (size_of(largest ? largest : json::find(*each, "capacity")) < size_of_claim(claim)) continue;
    const auto nodes = kube::LabelSelector::from_object(json::find(*each, "nodeTopology"));
    if (nodes && nodes->matches_by([&node](std::string_view key) { return node.label(key); }))
      return each;
  }
  return nullptr;
}

/// Why VolumeBinding refuses the node; empty: it does not.
std::string_view refuse_binding(const Volumes& stores, const VolumeChoice& choice,
                                const NodeInfo& node) {
  constexpr std::string_view none = "node(s) didn't find available persistent volumes to bind";
  if (choice.volume) return reaches(*choice.volume, node) ? "" : none;
  const std::string_view chosen = kube::annotation(*choice.claim, selected_node);
  if (!chosen.empty()) return chosen == node.name ? "" : none;
  const kube::ObjectPtr storage_class = class_of(stores, *choice.claim);
  if (!storage_class || !can_provision(*storage_class, node)) return none;
  return !tracks_capacity(stores, *storage_class, *choice.claim) ||
                 find_capacity(stores, *choice.claim, node)
             ? ""
             : "node(s) did not have enough free storage";
}

/// Some volume that is bound to a claim of the pod does not suit the node.
bool has_volume_unfit(const Volumes& stores, const PodInfo& pod, const NodeInfo& node,
                      bool (*suits)(const json::Value& volume, const NodeInfo& node)) {
  return std::ranges::any_of(pod.claims, [&](const std::string& name) {
    const kube::ObjectPtr claim = find_claim(stores, pod, name);
    if (!claim || !is_bound(*claim)) return false;
    const kube::ObjectPtr volume =
        stores.volumes.get(json::get_string(*claim, "spec", "volumeName"));
    return volume && !suits(*volume, node);
  });
}

/// Another pod of the cluster uses one of the claims. `node` stands for the node of its name.
bool is_taken(const Volumes& stores, const PodInfo& pod, const std::set<std::string_view>& claims,
              const NodeInfo& node) {
  const auto uses_one = [&](const PodPtr& resident) {
    return resident->name_space() == pod.name_space() &&
           std::ranges::any_of(resident->claims,
                               [&](const std::string& name) { return claims.contains(name); });
  };
  return std::ranges::any_of(node.residents, uses_one) ||
         std::ranges::any_of(stores.nodes, [&](const auto& each) {
           return each.first != node.name && std::ranges::any_of(each.second.residents, uses_one);
         });
}

/// Driver, and what tells the volume from others of the driver.
using Attached = std::set<std::pair<std::string, std::string>>;

/// False if there is no such volume.
bool add_volume(const Volumes& stores, std::string_view name, Attached& attached) {
  const kube::ObjectPtr volume = stores.volumes.get(name);
  if (!volume) return false;
  const std::string_view driver = json::get_string(*volume, "spec", "csi", "driver");
  if (!driver.empty())
    attached.emplace(driver, json::get_string(*volume, "spec", "csi", "volumeHandle"));
  return true;
}

/// Adds what the node holds, or would have to hold, for the pod's claims.
void add_attached(const Volumes& stores, const PodInfo& pod, Attached& attached) {
  for (const std::string& name : pod.claims) {
    const kube::ObjectPtr claim = find_claim(stores, pod, name);
    if (!claim || add_volume(stores, json::get_string(*claim, "spec", "volumeName"), attached))
      continue;
    if (const kube::ObjectPtr storage_class = class_of(stores, *claim))
      attached.emplace(json::get_string(*storage_class, "provisioner"), kube::key_of(*claim));
  }
}

/// A driver says how many of its volumes the node can hold.
bool exceeds_limits(const Volumes& stores, const PodInfo& pod, const NodeInfo& node) {
  const kube::ObjectPtr csi_node = stores.csi_nodes.get(node.name);
  const json::Array* drivers = csi_node ? json::get_array(*csi_node, "spec", "drivers") : nullptr;
  const bool limited = drivers && std::ranges::any_of(*drivers, [](const json::Value& driver) {
                         return json::get_int(driver, "allocatable", "count").has_value();
                       });
  if (!limited) return false;
  Attached attached;
  for (const PodPtr& resident : node.residents) add_attached(stores, *resident, attached);
  for (const kube::ObjectPtr& each : stores.attachments.by_index(by_node, node.name))
    add_volume(stores, json::get_string(*each, "spec", "source", "persistentVolumeName"), attached);
  Attached all = attached;
  add_attached(stores, pod, all);
  return std::ranges::any_of(*drivers, [&](const json::Value& driver) {
    const auto most = json::get_int(driver, "allocatable", "count");
    const auto is_its = [&](const auto& each) {
      return each.first == json::get_string(driver, "name");
    };
    const auto count = std::ranges::count_if(all, is_its);
    return most && count > *most && count > std::ranges::count_if(attached, is_its);
  });
}

/// A driver of the pod's volumes that the node lacks, and that asks to keep pods away then.
std::string missing_driver(const Volumes& stores, const PodInfo& pod, const NodeInfo& node) {
  Attached needed;
  add_attached(stores, pod, needed);
  const kube::ObjectPtr csi_node = stores.csi_nodes.get(node.name);
  const auto name_of = [](const json::Value& driver) { return json::get_string(driver, "name"); };
  for (const auto& [name, handle] : needed) {
    const kube::ObjectPtr driver = stores.csi_drivers.get(name);
    if (!driver || !json::get_bool(*driver, "spec", "preventPodSchedulingIfMissing")) continue;
    if (!csi_node ||
        !std::ranges::contains(json::items_of(*csi_node, "spec", "drivers"), name, name_of))
      return name;
  }
  return {};
}

}  // namespace

std::string missing_claims(const Volumes& stores, const PodInfo& pod) {
  if (!stores.profile.may_refuse(Plugin::volume_binding)) return {};
  const std::set<std::string_view> own(pod.own_claims.begin(), pod.own_claims.end());
  for (const std::string& name : pod.claims) {
    const kube::ObjectPtr claim = find_claim(stores, pod, name);
    const bool is_own = own.contains(name);
    if (!claim && is_own) {
      return std::format(
          "waiting for ephemeral volume controller to create the persistentvolumeclaim \"{}\"",
          name);
    }
    if (!claim) return std::format("persistentvolumeclaim \"{}\" not found", name);
    if (kube::is_deleting(*claim))
      return std::format("persistentvolumeclaim \"{}\" is being deleted", name);
    if (kube::is_claim_held(*claim))
      return std::format("persistentvolumeclaim \"{}\" is held for a restore or a copy", name);
    if (!kube::annotation(*claim, kube::import_hold_key).empty() &&
        !pod.labels.get(kube::import_hold_key))
      return std::format(
          "persistentvolumeclaim \"{}\" does not have its files yet; if `tripod import` was "
          "interrupted, run it again",
          name);
    if (!kube::annotation(*claim, kube::restore_hold_key).empty() &&
        !kube::annotation(*claim, kube::restoring_annotation).empty())
      return std::format(
          "persistentvolumeclaim \"{}\" does not have its data yet; if the restore of its "
          "namespace was interrupted, run it again",
          name);
    if (json::get_string(*claim, "status", "phase") == "Lost") {
      return std::format(
          "persistentvolumeclaim \"{}\" bound to non-existent persistentvolume "
          "\"{}\"",
          name, json::get_string(*claim, "spec", "volumeName"));
    }
    if (is_own && kube::controller_uid(*claim) != pod.uid) {
      return std::format("PVC {} was not created for pod {} (pod is not owner)",
                         kube::key_of(*claim), pod.key);
    }
    const std::string_view volume = json::get_string(*claim, "spec", "volumeName");
    if (!is_bound(*claim) && (!volume.empty() || !waits_for_pod(stores, *claim)))
      return "pod has unbound immediate PersistentVolumeClaims";
    if (!volume.empty() && !stores.volumes.contains(volume))
      return std::format("persistentvolume \"{}\" not found", volume);
  }
  return {};
}

int data_locality(const Volumes& stores, const PodInfo& pod, const NodeInfo& node) {
  constexpr int copy_weight = kube::replicated::volumes_max;
  int locality = 0;
  for (const std::string& name : pod.claims) {
    const kube::ObjectPtr claim = find_claim(stores, pod, name);
    const kube::ObjectPtr volume =
        claim ? stores.volumes.get(json::get_string(*claim, "spec", "volumeName")) : nullptr;
    if (!volume) continue;
    if (kube::annotation(*volume, kube::replicated::primary_annotation) == node.name)
      locality += copy_weight + 1;
    if (kube::annotation(*volume, kube::replicated::replica_annotation) == node.name)
      locality += copy_weight;
  }
  return locality;
}

std::vector<std::int64_t> storage_utilization(const Volumes& stores, const PodInfo& pod,
                                              const NodeInfo& node) {
  struct Use {
    kube::Quantity requested;
    kube::Quantity capacity;
  };
  const std::vector<VolumeChoice> choices = choose_volumes(stores, pod, node);
  const bool binds_existing =
      std::ranges::any_of(choices, [](const VolumeChoice& each) { return each.volume != nullptr; });
  std::map<std::string_view, Use> by_class;
  for (const auto& [claim, volume] : choices) {
    const kube::ObjectPtr storage_class = binds_existing ? nullptr : class_of(stores, *claim);
    const kube::ObjectPtr room = storage_class && tracks_capacity(stores, *storage_class, *claim)
                                     ? find_capacity(stores, *claim, node)
                                     : nullptr;
    if (!volume && !room) continue;
    Use& use = by_class[kube::storage_class_of(*claim)];
    use.requested += size_of_claim(*claim);
    if (volume) use.capacity += size_of_volume(*volume);
    if (room) use.capacity = size_of(json::find(*room, "capacity"));
  }
  std::vector<std::int64_t> percents;
  for (const auto& [name, use] : by_class) {
    const double share =
        use.requested < use.capacity && !use.requested.is_negative()
            ? static_cast<double>(use.requested.value()) / static_cast<double>(use.capacity.value())
            : 1;
    percents.push_back(static_cast<std::int64_t>(100 * share));
  }
  return percents;
}

Refusal refuse_volumes(const Volumes& stores, const PodInfo& pod, const NodeInfo& node) {
  const auto asks = [&stores](Plugin plugin) { return stores.profile.may_refuse(plugin); };
  std::vector<Disk> used;
  for (const PodPtr& resident : node.residents) {
    if (!pod.disks.empty()) used.insert(used.end(), resident->disks.begin(), resident->disks.end());
  }
  if (asks(Plugin::volume_restrictions) && conflict(used, pod.disks))
    return {Plugin::volume_restrictions, "node(s) had no available disk", true};
  std::set<std::string_view> exclusive;
  for (const std::string& name : pod.claims) {
    const kube::ObjectPtr claim = find_claim(stores, pod, name);
    if (claim && has_mode(*claim, "ReadWriteOncePod")) exclusive.insert(name);
  }
  if (asks(Plugin::volume_restrictions) && !exclusive.empty() &&
      is_taken(stores, pod, exclusive, node)) {
    return {Plugin::volume_restrictions,
            "node(s) unavailable due to PersistentVolumeClaim with ReadWriteOncePod access mode "
            "already in-use by another pod",
            true};
  }
  if (const std::string driver = missing_driver(stores, pod, node);
      asks(Plugin::node_volume_limits) && !driver.empty())
    return {Plugin::node_volume_limits, driver + " CSI driver is not installed on the node"};
  if (asks(Plugin::node_volume_limits) && exceeds_limits(stores, pod, node))
    return {Plugin::node_volume_limits, "node(s) exceed max volume count", true};
  if (asks(Plugin::volume_binding) && has_volume_unfit(stores, pod, node, reaches))
    return {Plugin::volume_binding, "node(s) didn't match PersistentVolume's node affinity", false};
  for (const VolumeChoice& choice : choose_volumes(stores, pod, node)) {
    if (const std::string_view reason = refuse_binding(stores, choice, node); !reason.empty())
      return {Plugin::volume_binding, std::string(reason), false};
  }
  if (asks(Plugin::volume_zone) && has_volume_unfit(stores, pod, node, is_in_zone))
    return {Plugin::volume_zone, "node(s) had no available volume zone", false};
  return {};
}

std::vector<VolumeChoice> choose_volumes(const Volumes& stores, const PodInfo& pod,
                                         const NodeInfo& node) {
  std::vector<VolumeChoice> choices;
  if (!stores.profile.may_refuse(Plugin::volume_binding)) return choices;
  std::set<std::string_view> seen;
  std::multimap<kube::Quantity, kube::ObjectPtr> by_size;  // the smallest claim chooses first
  for (const std::string& name : pod.claims) {
    const kube::ObjectPtr claim = find_claim(stores, pod, name);
    if (claim && !is_bound(*claim) && seen.insert(name).second)
      by_size.emplace(size_of_claim(*claim), claim);
  }
  std::set<std::string_view> chosen;
  for (const auto& [size, claim] : by_size) {
    VolumeChoice& choice = choices.emplace_back(claim, nullptr);
    if (kube::annotation(*claim, selected_node).empty())
      choice.volume = find_volume(stores, *claim, node, chosen);
    if (choice.volume) chosen.insert(kube::name_of(*choice.volume));
  }
  return choices;
}

bool are_volumes_coming(const Volumes& stores, const PodInfo& pod, const NodeInfo& node) {
  if (node.name.empty() || !missing_claims(stores, pod).empty()) return false;
  const std::vector<VolumeChoice> choices = choose_volumes(stores, pod, node);
  for (const VolumeChoice& each : choices) {
    if (!patch_of(each, node.name).is_null() || !refuse_binding(stores, each, node).empty())
      return false;
  }
  return !choices.empty();
}

json::Value patch_of(const VolumeChoice& choice, std::string_view node) {
  const json::Value& claim = *choice.claim;
  if (choice.volume ? claim_reference(*choice.volume) != nullptr
                    : !kube::annotation(claim, selected_node).empty())
    return nullptr;
  json::Value body = json::Object();
  for (std::string_view field : {"uid", "resourceVersion"}) {
    json::set(
        body, {"metadata", field},
        json::Value(json::get_string(choice.volume ? *choice.volume : claim, "metadata", field)));
  }
  if (!choice.volume) {
    kube::set_annotation(body, selected_node, node);
    return body;
  }
  kube::set_annotation(body, "pv.kubernetes.io/bound-by-controller", "yes");
  json::set(body, {"spec", "claimRef", "apiVersion"}, "v1");
  json::set(body, {"spec", "claimRef", "kind"}, "PersistentVolumeClaim");
  for (std::string_view field : {"namespace", "name", "uid", "resourceVersion"})
    json::set(body, {"spec", "claimRef", field},
              json::Value(json::get_string(claim, "metadata", field)));
  return body;
}

}  // namespace tripod::scheduler
