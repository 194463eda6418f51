#include "firmware/scheduler/hints.h"

#include <algorithm>

#include "firmware/kube/volumes/storage_class.h"
#include "platform/base/check.h"

namespace tripod::scheduler {
namespace {

struct Question {
  Plugin plugin;
  const ClusterEvent& event;
  const PodInfo& pod;
  const Profile& profile;
  Plugins rejected_by;
  const HintSources& sources;

  bool accepts(Plugin asked, const NodeInfo& node) const {
    return objections(asked, node, pod, profile).empty();
  }
};

// Plugins that look at one node alone.

/// The event's node exists, and no plugin that the pod waits for keeps it away for good.
bool is_node_open(const Question& q) {
  if (!q.event.node || q.event.node->name.empty()) return false;
  for (const Plugin each : {Plugin::node_unschedulable, Plugin::node_name, Plugin::taint_toleration,
                            Plugin::node_affinity}) {
    if (q.rejected_by.contains(each) && !q.accepts(each, *q.event.node)) return false;
  }
  return true;
}

bool node_opened(const Question& q) {
  return is_node_open(q) && (!q.event.node_before || !q.accepts(q.plugin, *q.event.node_before));
}

/// The plugin accepts the event's node, or might after a preemption.
bool node_has_room(const Question& q) {
  if (!is_node_open(q)) return false;
  const NodeInfo& node = *q.event.node;
  const auto is_lesser = [&q](const PodPtr& each) { return each->priority < q.pod.priority; };
  return q.accepts(q.plugin, node) || (q.pod.preempts && is_large_enough(node, q.pod) &&
                                       std::ranges::any_of(node.residents, is_lesser));
}

bool port_freed(const Question& q) {
  return conflict(q.event.pod_before->host_ports, q.pod.host_ports) && is_node_open(q);
}

bool pod_shrank(const Question& q) {
  Resources most = q.event.pod->requests;
  most.raise_to(q.event.pod_before->requests);
  return most != q.event.pod->requests && node_has_room(q);
}

bool has_extended_resources(const Question& q) {
  return !q.pod.requests.extended.empty();
}

// PodTopologySpread

template <typename Predicate>
bool any_required_spread(const Question& q, const Predicate& holds) {
  return std::ranges::any_of(spreads_of(q.pod, q.profile),
                             [&](const Spread& each) { return each.required && holds(each); });
}

bool domains_changed(const Question& q) {
  const auto domain = [&q](const Spread& spread, const NodeInfo* node) {
    return std::pair(
        node ? node->label(spread.topology_key) : std::nullopt,
        node && node->label(spread.topology_key) && is_spread_over(spread, q.pod, *node));
  };
  return any_required_spread(q, [&](const Spread& each) {
    return domain(each, q.event.node_before) != domain(each, q.event.node);
  });
}

bool spread_count_changed(const Question& q) {
  const auto counts = [&q](const Spread& spread, const PodInfo* other) {
    return other && is_counted(spread, q.pod, *other);
  };
  return any_required_spread(q, [&](const Spread& each) {
    return counts(each, q.event.pod_before) != counts(each, q.event.pod);
  });
}

// InterPodAffinity

bool neighbour_changed(const Question& q) {
  const auto is_meant = [&q](const PodTerm& term, const PodInfo* pod) {
    return pod && matches(term, *pod, q.sources.namespaces);
  };
  const PodInfo* before = q.event.pod_before;
  const PodInfo* now = q.event.pod;
  if (const Company* ours = q.pod.company.get()) {
    // Also when company leaves: then the pod may be the first of its kind.
    for (const PodTerm& term : ours->near) {
      if (is_meant(term, before) != is_meant(term, now)) return true;
    }
    for (const PodTerm& term : ours->apart) {
      if (is_meant(term, before) && !is_meant(term, now)) return true;
    }
  }
  return !now && before->company &&
         std::ranges::any_of(before->company->apart,
                             [&](const PodTerm& term) { return is_meant(term, &q.pod); });
}

bool labels_changed(const Question& q) {
  const auto& [before, now] = *q.event.object;
  return !before || !now || !json::equal_semantic(kube::labels_of(*before), kube::labels_of(*now));
}

// Volumes

bool is_own_claim(const Question& q) {
  const json::Value& claim = q.event.object->latest();
  return kube::namespace_of(claim) == q.pod.name_space() &&
         std::ranges::contains(q.pod.claims, kube::name_of(claim));
}

/// One of the pod's claims has this text in that field of its spec.
bool has_claim_with(const Question& q, std::string_view field, std::string_view text) {
  return std::ranges::any_of(q.pod.claims, [&](const std::string& name) {
    const kube::ObjectPtr claim = q.sources.claims.get(kube::make_key(q.pod.name_space(), name));
    if (claim && field == "storageClassName") return kube::storage_class_of(*claim) == text;
    return claim && json::get_string(*claim, "spec", field) == text;
  });
}

bool is_own_volume(const Question& q) {
  return has_claim_with(q, "volumeName", kube::name_of(q.event.object->latest()));
}

bool is_own_class(const Question& q) {
  return has_claim_with(q, "storageClassName", kube::name_of(q.event.object->latest()));
}

bool is_volume_to_bind(const Question& q) {
  const kube::ObjectPtr& volume = q.event.object->now;
  return volume && json::get_string(*volume, "status", "phase") == "Available" &&
         has_claim_with(q, "storageClassName", kube::storage_class_of(*volume));
}

bool was_kept_for_own_claim(const Question& q) {
  for (const kube::ObjectPtr& volume : {q.event.object->before, q.event.object->now}) {
    if (volume &&
        json::get_string(*volume, "spec", "claimRef", "namespace") == q.pod.name_space() &&
        std::ranges::contains(q.pod.claims, json::get_string(*volume, "spec", "claimRef", "name")))
      return true;
  }
  return false;
}

bool disk_freed(const Question& q) {
  return conflict(q.event.pod_before->disks, q.pod.disks);
}

bool is_capacity_of_own_class(const Question& q) {
  const kube::ObjectPtr& capacity = q.event.object->now;
  return capacity &&
         has_claim_with(q, "storageClassName", json::get_string(*capacity, "storageClassName"));
}

bool shares_claim(const Question& q) {
  const PodInfo& other = q.event.pod ? *q.event.pod : *q.event.pod_before;
  if (other.name_space() != q.pod.name_space()) return false;
  const std::set<std::string_view> own(q.pod.claims.begin(), q.pod.claims.end());
  return std::ranges::any_of(other.claims,
                             [&own](const std::string& name) { return own.contains(name); });
}

bool has_claims(const Question& q) {
  return !(q.event.pod ? q.event.pod : q.event.pod_before)->claims.empty();
}

// DynamicResources

bool is_own_device_claim(const Question& q) {
  const json::Value& claim = q.event.object->latest();
  return kube::namespace_of(claim) == q.pod.name_space() &&
         (std::ranges::contains(q.pod.device_claims, kube::name_of(claim), &PodClaim::name) ||
          kube::controller_uid(claim) == q.pod.uid);
}

bool devices_freed(const Question& q) {
  const auto allocation = [](const kube::ObjectPtr& claim) {
    return claim ? json::find(*claim, "status", "allocation") : nullptr;
  };
  const json::Value* before = allocation(q.event.object->before);
  return before && !json::equal_semantic(before, allocation(q.event.object->now));
}

struct Hint {
  Plugin plugin;
  Causes causes;
  bool (*helps)(const Question&) = nullptr;  // null: every such event may
};

constexpr Causes any_pod = cause::pod_placed | cause::pod_left | cause::pod_changed;

constexpr Hint hints[] = {
    {Plugin::node_unschedulable, cause::node_added | cause::node_taints, node_opened},
    {Plugin::node_unschedulable, cause::own_tolerations},
    {Plugin::node_name, cause::node_added, node_opened},
    {Plugin::taint_toleration, cause::node_added | cause::node_taints, node_opened},
    {Plugin::taint_toleration, cause::own_tolerations},
    {Plugin::node_affinity, cause::node_added | cause::node_labels, node_opened},
    {Plugin::node_ports, cause::node_added, is_node_open},
    {Plugin::node_ports, cause::pod_left, port_freed},
    {Plugin::node_resources_fit, cause::node_added | cause::node_allocatable | cause::pod_left,
     node_has_room},
    {Plugin::node_resources_fit, cause::pod_changed, pod_shrank},
    {Plugin::node_resources_fit, cause::device_class, has_extended_resources},
    {Plugin::node_declared_features, cause::node_added | cause::node_features, node_opened},
    {Plugin::volume_restrictions, cause::node_added, is_node_open},
    {Plugin::volume_restrictions, cause::pod_left, shares_claim},
    {Plugin::volume_restrictions, cause::pod_left, disk_freed},
    {Plugin::volume_restrictions, cause::claim, is_own_claim},
    {Plugin::node_volume_limits, cause::node_added, is_node_open},
    // A pod that is placed may bring a volume that this one needs, too.
    {Plugin::node_volume_limits, cause::pod_placed | cause::pod_left, has_claims},
    {Plugin::node_volume_limits, cause::csi_node | cause::csi_driver | cause::claim |
                                     cause::volume | cause::storage_class | cause::attachment},
    {Plugin::volume_binding, cause::node_added | cause::node_labels, is_node_open},
    {Plugin::volume_binding, cause::claim, is_own_claim},
    {Plugin::volume_binding, cause::volume, is_own_volume},
    {Plugin::volume_binding, cause::volume, is_volume_to_bind},
    {Plugin::volume_binding, cause::volume, was_kept_for_own_claim},
    {Plugin::volume_binding, cause::storage_class, is_own_class},
    {Plugin::volume_binding, cause::storage_capacity, is_capacity_of_own_class},
    // A pod that waits for its volumes on a node that is removed gives its room up.
    {Plugin::volume_binding, cause::csi_driver | cause::node_removed},
    {Plugin::volume_zone, cause::node_added | cause::node_labels, is_node_open},
    {Plugin::volume_zone, cause::claim, is_own_claim},
    {Plugin::volume_zone, cause::volume, is_own_volume},
    {Plugin::pod_topology_spread,
     cause::node_added | cause::node_removed | cause::node_labels | cause::node_taints,
     domains_changed},
    {Plugin::pod_topology_spread, any_pod, spread_count_changed},
    {Plugin::pod_topology_spread, cause::own_labels | cause::own_tolerations},
    {Plugin::inter_pod_affinity, cause::node_added | cause::node_labels | cause::own_labels},
    {Plugin::inter_pod_affinity, any_pod, neighbour_changed},
    {Plugin::inter_pod_affinity, cause::name_space, labels_changed},
    {Plugin::dynamic_resources, cause::node_added | cause::node_labels, is_node_open},
    {Plugin::dynamic_resources, cause::node_allocatable, has_extended_resources},
    {Plugin::dynamic_resources, cause::device_claim, is_own_device_claim},
    {Plugin::dynamic_resources, cause::device_claim, devices_freed},
    {Plugin::dynamic_resources, cause::device_class | cause::slice | cause::own_device_claims},
    // The pod waits for its victims, and drives out no others until they are gone.
    {Plugin::default_preemption, cause::pod_left | cause::node_removed},
};

/// The spec without what has a cause of its own.
json::Value rest_of_spec(const json::Value& pod) {
  const json::Value* spec = json::find(pod, "spec");
  json::Value rest = spec ? *spec : json::Value();
  json::erase(rest, {"tolerations"});
  return rest;
}

}  // namespace

ClusterEvent ClusterEvent::of_node(const NodeInfo* before, const NodeInfo* now) {
  ClusterEvent event{.node_before = before, .node = now};
  if (!before || !now) {
    event.causes = now ? cause::node_added : cause::node_removed;
    return event;
  }
  if (before->labels != now->labels) event.causes |= cause::node_labels;
  if (before->taints != now->taints || before->unschedulable != now->unschedulable)
    event.causes |= cause::node_taints;
  if (before->allocatable != now->allocatable || before->pods_max != now->pods_max)
    event.causes |= cause::node_allocatable;
  if (before->declared_features != now->declared_features) event.causes |= cause::node_features;
  return event;
}

ClusterEvent ClusterEvent::of_pod(const PodInfo* before, const PodInfo* now, const NodeInfo* node) {
  CHECK(before || now);
  const Causes what = !before ? cause::pod_placed : !now ? cause::pod_left : cause::pod_changed;
  return {.causes = what, .node = node, .pod_before = before, .pod = now};
}

ClusterEvent ClusterEvent::of_waiting_pod(const json::Value& before, const json::Value& now) {
  const auto differs = [&](json::Path path) {
    return !json::equal_semantic(json::find(before, path), json::find(now, path));
  };
  ClusterEvent event;
  if (differs({"metadata", "labels"}) || kube::controller_uid(before) != kube::controller_uid(now))
    event.causes |= cause::own_labels;
  if (differs({"spec", "tolerations"})) event.causes |= cause::own_tolerations;
  if (differs({"status", "resourceClaimStatuses"})) event.causes |= cause::own_device_claims;
  if (differs({"spec"}) && !json::equal(rest_of_spec(before), rest_of_spec(now)))
    event.causes |= cause::own_spec;
  return event;
}

ClusterEvent ClusterEvent::of_object(Causes kind, const kube::Change& change) {
  return {.causes = kind, .object = &change};
}

bool may_help(const ClusterEvent& event, const Rejection& rejection, const HintSources& sources) {
  if (event.causes & cause::own_spec) return true;
  if (rejection.plugins.empty()) return event.causes & cause::node_added;
  return std::ranges::any_of(hints, [&](const Hint& hint) {
    if (!(hint.causes & event.causes) || !rejection.plugins.contains(hint.plugin)) return false;
    return !hint.helps || hint.helps({hint.plugin, event, *rejection.pod, *rejection.profile,
                                      rejection.plugins, sources});
  });
}

}  // namespace tripod::scheduler
