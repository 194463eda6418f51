#include "firmware/scheduler/plugins/volumes.h"

#include "firmware/kube/values/quantity.h"

namespace tripod::scheduler {
namespace {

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
  return stores.classes.get(json::get_string(claim, "spec", "storageClassName"));
}

bool waits_for_pod(const Volumes& stores, const json::Value& claim) {
  const kube::ObjectPtr storage_class = class_of(stores, claim);
  return storage_class &&
         json::get_string(*storage_class, "volumeBindingMode") == "WaitForFirstConsumer";
}

/// Labels of a volume may name several zones: "a__b".
bool is_in_zone(const json::Value& volume, const NodeInfo& node) {
  for (std::string_view key : zone_labels) {
    std::string_view zones = kube::label(volume, key);
    if (zones.empty()) continue;
    const auto here = node.label(key);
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

/// A free volume of the claim's class that the node can reach.
bool has_free_volume(const Volumes& stores, const json::Value& claim, const NodeInfo& node) {
  const kube::Quantity wanted =
      size_of(json::find(claim, "spec", "resources", "requests", "storage"));
  const std::vector<kube::ObjectPtr> volumes = stores.volumes.list();
  return std::ranges::any_of(volumes, [&](const kube::ObjectPtr& volume) {
    return json::get_string(*volume, "status", "phase") == "Available" &&
           json::get_string(*volume, "spec", "storageClassName") ==
               json::get_string(claim, "spec", "storageClassName") &&
           size_of(json::find(*volume, "spec", "capacity", "storage")) >= wanted &&
           reaches(*volume, node);
  });
}

bool can_provision(const json::Value& storage_class, const NodeInfo& node) {
  if (json::get_string(storage_class, "provisioner") == "kubernetes.io/no-provisioner")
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

/// A driver that tells of its room must have enough for the claim within the node's reach.
bool has_capacity(const Volumes& stores, const json::Value& storage_class, const json::Value& claim,
                  const NodeInfo& node) {
  const kube::ObjectPtr driver =
      stores.csi_drivers.get(json::get_string(storage_class, "provisioner"));
  const json::Value* wanted = json::find(claim, "spec", "resources", "requests", "storage");
  if (!wanted || !driver || !json::get_bool(*driver, "spec", "storageCapacity")) return true;
  return std::ranges::any_of(stores.capacities.list(), [&](const kube::ObjectPtr& each) {
    if (json::get_string(*each, "storageClassName") != kube::name_of(storage_class)) return false;
    const json::Value* largest = json::find(*each, "maximumVolumeSize");
    if (size_of(largest ? largest : json::find(*each, "capacity")) < size_of(wanted)) return false;
    const auto nodes = kube::LabelSelector::from_object(json::find(*each, "nodeTopology"));
    return nodes && nodes->matches_by([&node](std::string_view key) { return node.label(key); });
  });
}

Refusal refuse_claim(const Volumes& stores, const json::Value& claim, const NodeInfo& node) {
  const auto asks = [&stores](Plugin plugin) { return stores.profile.may_refuse(plugin); };
  if (is_bound(claim)) {
    const kube::ObjectPtr volume =
        stores.volumes.get(json::get_string(claim, "spec", "volumeName"));
    if (volume && asks(Plugin::volume_binding) && !reaches(*volume, node))
      return {Plugin::volume_binding, "node(s) didn't match PersistentVolume's node affinity",
              false};
    if (volume && asks(Plugin::volume_zone) && !is_in_zone(*volume, node))
      return {Plugin::volume_zone, "node(s) had no available volume zone", false};
    return {};
  }
  if (!asks(Plugin::volume_binding)) return {};
  const std::string_view chosen = kube::annotation(claim, selected_node);
  const kube::ObjectPtr storage_class = class_of(stores, claim);
  if (chosen.empty() ? has_free_volume(stores, claim, node) : chosen == node.name) return {};
  if (chosen.empty() && storage_class && can_provision(*storage_class, node)) {
    if (has_capacity(stores, *storage_class, claim, node)) return {};
    return {Plugin::volume_binding, "node(s) did not have enough free storage", false};
  }
  return {Plugin::volume_binding, "node(s) didn't find available persistent volumes to bind",
          false};
}

bool is_exclusive(const json::Value& claim) {
  const json::Array* modes = json::get_array(claim, "spec", "accessModes");
  return modes && std::ranges::any_of(*modes, [](const json::Value& mode) {
           return json::as_string(mode) == "ReadWriteOncePod";
         });
}

bool is_used_on(const NodeInfo& node, const PodInfo& pod, const std::string& claim) {
  return std::ranges::any_of(node.residents, [&](const PodPtr& resident) {
    return resident->name_space() == pod.name_space() &&
           std::ranges::find(resident->claims, claim) != resident->claims.end();
  });
}

/// One pod of the whole cluster may use such a claim.
bool is_taken(const Volumes& stores, const PodInfo& pod, const std::string& claim,
              const NodeInfo& node) {
  return is_used_on(node, pod, claim) || std::ranges::any_of(stores.nodes, [&](const auto& each) {
           return each.first != node.name && is_used_on(each.second, pod, claim);
         });
}

/// Driver, and what tells the volume from others of the driver.
using Attached = std::set<std::pair<std::string, std::string>>;

/// Adds what the node holds, or would have to hold, for the pod's claims.
void add_attached(const Volumes& stores, const PodInfo& pod, Attached& attached) {
  for (const std::string& name : pod.claims) {
    const kube::ObjectPtr claim = find_claim(stores, pod, name);
    if (!claim) continue;
    const std::string_view bound = json::get_string(*claim, "spec", "volumeName");
    if (const kube::ObjectPtr volume = bound.empty() ? nullptr : stores.volumes.get(bound)) {
      const std::string_view driver = json::get_string(*volume, "spec", "csi", "driver");
      const std::string_view handle = json::get_string(*volume, "spec", "csi", "volumeHandle");
      if (!driver.empty()) attached.emplace(driver, handle);
    } else if (const kube::ObjectPtr storage_class = class_of(stores, *claim)) {
      attached.emplace(json::get_string(*storage_class, "provisioner"), kube::key_of(*claim));
    }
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

}  // namespace

std::string missing_claims(const Volumes& stores, const PodInfo& pod) {
  if (!stores.profile.may_refuse(Plugin::volume_binding)) return {};
  for (const std::string& name : pod.claims) {
    const kube::ObjectPtr claim = find_claim(stores, pod, name);
    if (!claim) return std::format("persistentvolumeclaim \"{}\" not found", name);
    if (kube::is_deleting(*claim))
      return std::format("persistentvolumeclaim \"{}\" is being deleted", name);
    if (json::get_string(*claim, "status", "phase") == "Lost") {
      return std::format(
          "persistentvolumeclaim \"{}\" bound to non-existent persistentvolume "
          "\"{}\"",
          name, json::get_string(*claim, "spec", "volumeName"));
    }
    if (!is_bound(*claim) && !waits_for_pod(stores, *claim))
      return "pod has unbound immediate PersistentVolumeClaims";
  }
  return {};
}

Refusal refuse_volumes(const Volumes& stores, const PodInfo& pod, const NodeInfo& node) {
  for (const std::string& name : pod.claims) {
    const kube::ObjectPtr claim = find_claim(stores, pod, name);
    if (!claim || !stores.profile.may_refuse(Plugin::volume_restrictions)) continue;
    if (is_exclusive(*claim) && is_taken(stores, pod, name, node)) {
      return {Plugin::volume_restrictions,
              "node has pod using PersistentVolumeClaim with the same name and ReadWriteOncePod "
              "access mode",
              true};
    }
  }
  if (stores.profile.may_refuse(Plugin::node_volume_limits) && exceeds_limits(stores, pod, node))
    return {Plugin::node_volume_limits, "node(s) exceed max volume count", true};
  for (const std::string& name : pod.claims) {
    const kube::ObjectPtr claim = find_claim(stores, pod, name);
    if (!claim) continue;
    if (Refusal refusal = refuse_claim(stores, *claim, node); !refusal.reason.empty())
      return refusal;
  }
  return {};
}

std::vector<kube::ObjectPtr> waiting_claims(const Volumes& stores, const PodInfo& pod) {
  std::vector<kube::ObjectPtr> waiting;
  if (!stores.profile.may_refuse(Plugin::volume_binding)) return waiting;
  for (const std::string& name : pod.claims) {
    const kube::ObjectPtr claim = find_claim(stores, pod, name);
    if (claim && !is_bound(*claim)) waiting.push_back(claim);
  }
  return waiting;
}

}  // namespace tripod::scheduler
