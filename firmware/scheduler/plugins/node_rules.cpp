#include "firmware/scheduler/plugins/node_rules.h"

#include "platform/base/text.h"

namespace tripod::scheduler {
namespace {

constexpr std::string_view unschedulable_taint = "node.kubernetes.io/unschedulable";

bool matches(const NodeRequirement& requirement, const NodeInfo& node) {
  const std::string* value = nullptr;
  if (requirement.field) {
    value = requirement.key == "metadata.name" ? &node.name : nullptr;
  } else if (auto label = node.labels.find(requirement.key); label != node.labels.end()) {
    value = &label->second;
  }
  const bool listed =
      value && std::ranges::find(requirement.values, *value) != requirement.values.end();
  if (requirement.op == "In") return listed;
  if (requirement.op == "NotIn") return !listed;
  if (requirement.op == "Exists") return value != nullptr;
  if (requirement.op == "DoesNotExist") return value == nullptr;
  if (!value || requirement.values.size() != 1) return false;
  auto have = to_number<std::int64_t>(*value);
  auto bound = to_number<std::int64_t>(requirement.values[0]);
  if (!have || !bound) return false;
  return requirement.op == "Gt" ? *have > *bound : requirement.op == "Lt" && *have < *bound;
}

}  // namespace

bool matches(const NodeTerm& term, const NodeInfo& node) {
  return !term.empty() &&
         std::ranges::all_of(term, [&](const auto& each) { return matches(each, node); });
}

bool allows(const NodeAffinity& affinity, const NodeInfo& node) {
  return !affinity.required || std::ranges::any_of(*affinity.required, [&](const NodeTerm& term) {
    return matches(term, node);
  });
}

bool selects(const PodInfo& pod, const NodeInfo& node) {
  for (const auto& [key, value] : pod.node_selector) {
    auto label = node.labels.find(key);
    if (label == node.labels.end() || label->second != value) return false;
  }
  return allows(pod.affinity, node);
}

bool allows(const json::Value& node_selector, const NodeInfo& node) {
  const json::Array* terms = json::get_array(node_selector, "nodeSelectorTerms");
  return terms && std::ranges::any_of(*terms, [&](const json::Value& term) {
           return matches(parse_node_term(term), node);
         });
}

bool has_untolerated_taint(const NodeInfo& node, const PodInfo& pod) {
  return std::ranges::any_of(node.taints, [&](const Taint& taint) {
    return (taint.effect == "NoSchedule" || taint.effect == "NoExecute") && !pod.tolerates(taint);
  });
}

bool conflict(const std::vector<HostPort>& used, const std::vector<HostPort>& wanted) {
  if (used.empty() || wanted.empty()) return false;
  const auto key = [](const HostPort* one) {
    const std::string_view ip = one->ip == "0.0.0.0" ? std::string_view() : one->ip;
    return std::tuple(one->port, std::string_view(one->protocol), ip);
  };
  std::vector<const HostPort*> sorted;
  for (const HostPort& one : wanted) sorted.push_back(&one);
  std::ranges::sort(sorted, {}, key);
  return std::ranges::any_of(used, [&](const HostPort& other) {
    // Of the entries for a port, the one for all addresses is the first.
    const auto first = std::ranges::lower_bound(
        sorted, std::tuple(other.port, std::string_view(other.protocol), std::string_view()), {},
        key);
    return first != sorted.end() &&
           ((*first)->conflicts(other) || std::ranges::binary_search(sorted, key(&other), {}, key));
  });
}

namespace {

/// Somebody else counts it.
bool is_ignored(const std::string& resource, const Profile& profile) {
  const std::string_view group = std::string_view(resource).substr(0, resource.find('/'));
  return resource.contains('/') && (std::ranges::contains(profile.ignored_resources, resource) ||
                                    std::ranges::contains(profile.ignored_resource_groups, group));
}

/// DynamicResources decides about it on this node.
bool is_left_to_devices(const std::string& resource, const NodeInfo& node, const PodInfo& pod) {
  return node.allocatable_of(resource) == 0 &&
         std::ranges::contains(pod.device_resources, resource);
}

std::vector<std::string> filter_resources(const NodeInfo& node, const PodInfo& pod,
                                          const Profile& profile) {
  std::vector<std::string> reasons;
  const Resources& wanted = pod.requests;
  auto lacking = [](std::int64_t want, std::int64_t used, std::int64_t have) {
    return want > 0 && want > have - used;
  };
  if (node.pods + 1 > node.pods_max) reasons.emplace_back("Too many pods");
  if (lacking(wanted.cpu_milli, node.requested.cpu_milli, node.allocatable.cpu_milli)) {
    reasons.emplace_back("Insufficient cpu");
  }
  if (lacking(wanted.memory_bytes, node.requested.memory_bytes, node.allocatable.memory_bytes)) {
    reasons.emplace_back("Insufficient memory");
  }
  if (lacking(wanted.ephemeral_bytes, node.requested.ephemeral_bytes,
              node.allocatable.ephemeral_bytes)) {
    reasons.emplace_back("Insufficient ephemeral-storage");
  }
  for (const auto& [name, amount] : wanted.extended) {
    if (is_ignored(name, profile) || is_left_to_devices(name, node, pod)) continue;
    auto used = node.requested.extended.find(name);
    if (lacking(amount, used == node.requested.extended.end() ? 0 : used->second,
                node.allocatable_of(name))) {
      reasons.push_back("Insufficient " + name);
    }
  }
  return reasons;
}

}  // namespace

bool is_large_enough(const NodeInfo& node, const PodInfo& pod) {
  const Resources& wanted = pod.requests;
  return wanted.cpu_milli <= node.allocatable.cpu_milli &&
         wanted.memory_bytes <= node.allocatable.memory_bytes &&
         wanted.ephemeral_bytes <= node.allocatable.ephemeral_bytes &&
         std::ranges::all_of(wanted.extended, [&](const auto& each) {
           return each.second <= node.allocatable_of(each.first) ||
                  is_left_to_devices(each.first, node, pod);
         });
}

std::vector<std::string> objections(Plugin plugin, const NodeInfo& node, const PodInfo& pod,
                                    const Profile& profile) {
  if (plugin == Plugin::node_unschedulable && node.unschedulable &&
      !pod.tolerates({std::string(unschedulable_taint), {}, "NoSchedule"})) {
    return {"node(s) were unschedulable"};
  }
  if (plugin == Plugin::node_name && !pod.node_name.empty() && pod.node_name != node.name)
    return {"node(s) didn't match the requested node name"};
  if (plugin == Plugin::taint_toleration && has_untolerated_taint(node, pod))
    return {"node(s) had untolerated taint(s)"};
  if (plugin == Plugin::node_affinity) {
    if (!allows(profile.added_affinity, node))
      return {"node(s) didn't match scheduler-enforced node affinity"};
    if (!selects(pod, node)) return {"node(s) didn't match Pod's node affinity/selector"};
  }
  if (plugin == Plugin::node_ports && conflict(node.host_ports, pod.host_ports))
    return {"node(s) didn't have free ports for the requested pod ports"};
  if (plugin == Plugin::node_resources_fit) return filter_resources(node, pod, profile);
  const auto is_declared = [&node](std::string_view feature) {
    return std::ranges::contains(node.declared_features, feature);
  };
  if (plugin == Plugin::node_declared_features &&
      !std::ranges::all_of(pod.required_features, is_declared))
    return {"node(s) didn't match Pod's required features"};
  return {};
}

}  // namespace tripod::scheduler
