// What pods and nodes get from the cluster: priority, tolerations, the demands of their runtime.

#include <algorithm>
#include <format>
#include <map>
#include <set>
#include <tuple>

#include "firmware/apiserver/admission/plugins/plugins.h"
#include "firmware/kube/object.h"
#include "platform/json/items.h"

namespace tripod::apiserver::admission {

namespace {

constexpr kube::GroupResource priority_classes{"scheduling.k8s.io", "priorityclasses"};
constexpr kube::GroupResource runtime_classes{"node.k8s.io", "runtimeclasses"};

constexpr std::string_view not_ready = "node.kubernetes.io/not-ready";
constexpr std::string_view failing_node_taints[] = {not_ready, "node.kubernetes.io/unreachable"};
constexpr std::string_view topology_labels[] = {"topology.kubernetes.io/zone",
                                                "topology.kubernetes.io/region"};

std::string_view text(const json::Value& object, std::string_view key) {
  return json::get_string(object, key);
}

/// Copies `path` from the stored object where the new one leaves it open.
void keep(Write& write, json::Path path) {
  const json::Value* known = json::find(*write.old, path);
  if (known && !json::find(write.object, path)) json::set(write.object, path, *known);
}

/// The one that counts for pods without a class; of several, the lowest.
const json::Value* default_priority_class(Cluster& cluster) {
  const json::Value* found = nullptr;
  for (const json::Value* one : cluster.list(priority_classes, {})) {
    if (!json::get_bool(*one, "globalDefault")) continue;
    if (!found || json::get_int(*found, "value") > json::get_int(*one, "value")) found = one;
  }
  return found;
}

bool has_new_image(const Write& write) {
  std::set<std::string_view> known;
  bool found = false;
  for (const json::Value* pod : {write.old, static_cast<const json::Value*>(&write.object)}) {
    for (std::string_view list : {"initContainers", "containers", "ephemeralContainers"}) {
      for (const json::Value& container : json::items_of(*pod, "spec", list))
        found = (known.insert(text(container, "image")).second && pod != write.old) || found;
    }
  }
  return found;
}

/// Calls visit(holder, key, path) for each pull policy that AlwaysPullImages decides. Policies are
/// immutable: an update that brings no image leaves those of an older pod alone.
template <typename Visit>
void each_pull_policy(Write& write, const Visit& visit) {
  if (write.row.group_resource() != pods) return;
  const auto each = [&](std::string_view list, const auto& take) {
    json::Value* items = json::find(write.object, "spec", list);
    if (!items || !items->is_array()) return;
    for (std::size_t i = 0; i < items->get_array().size(); ++i)
      take(items->get_array()[i], kube::FieldPath("spec").child(list).index(i));
  };
  const auto of_container = [&](json::Value& container, const kube::FieldPath& path) {
    visit(container, "imagePullPolicy", path);
  };
  if (write.old && write.context.subresource == "ephemeralcontainers") {
    std::set<std::string_view> known;
    for (const json::Value& container : json::items_of(*write.old, "spec", "ephemeralContainers"))
      known.insert(text(container, "name"));
    each("ephemeralContainers", [&](json::Value& container, const kube::FieldPath& path) {
      if (!known.contains(text(container, "name"))) of_container(container, path);
    });
  }
  if (!write.is_of(pods) || (write.old && !has_new_image(write))) return;
  for (std::string_view list : {"initContainers", "containers", "ephemeralContainers"})
    each(list, of_container);
  if (write.old) return;  // volumes cannot change
  each("volumes", [&](json::Value& volume, const kube::FieldPath& path) {
    if (json::Value* image = json::find(volume, "image"))
      visit(*image, "pullPolicy", path.child("image"));
  });
}

}  // namespace

kube::Outcome<> taint_new_node(Write& write) {
  if (!write.creates(nodes)) return {};
  json::Array& taints = json::ensure_array(write.object, {"spec", "taints"});
  const bool known = std::ranges::any_of(taints, [](const json::Value& taint) {
    return text(taint, "key") == not_ready && text(taint, "effect") == "NoSchedule";
  });
  if (!known)
    taints.push_back(json::Value{{"key", json::String(not_ready)}, {"effect", "NoSchedule"}});
  return {};
}

kube::Outcome<> always_pull(Write& write) {
  each_pull_policy(write, [](json::Value& holder, std::string_view key, const kube::FieldPath&) {
    json::set(holder, {key}, "Always");
  });
  return {};
}

/// A webhook may have changed what always_pull() has set.
kube::Outcome<> check_always_pull(Write& write) {
  std::string wrong;
  each_pull_policy(
      write, [&](const json::Value& holder, std::string_view key, const kube::FieldPath& path) {
        if (!wrong.empty() || text(holder, key) == "Always") return;
        wrong = kube::not_supported(path.child(key), json::Value(text(holder, key)), {"Always"})
                    .to_string();
      });
  if (wrong.empty()) return {};
  return write.refuse(wrong);
}

kube::Outcome<> set_priority(Write& write) {
  if (!write.is_of(pods)) return {};
  if (write.old) {
    keep(write, {"spec", "priority"});
    keep(write, {"spec", "preemptionPolicy"});
    return {};
  }
  const std::string name(json::get_string(write.object, "spec", "priorityClassName"));
  const json::Value* found = name.empty() ? default_priority_class(write.cluster)
                                          : write.cluster.find(priority_classes, {}, name);
  if (!found && !name.empty())
    return write.refuse(std::format("no PriorityClass with name {} was found", name));
  const std::int64_t value = found ? json::get_int(*found, "value").value_or(0) : 0;
  const auto stated = json::get_int(write.object, "spec", "priority");
  if (stated && *stated != value) {
    return write.refuse(std::format(
        "the integer value of priority ({}) must not be provided in pod spec; priority admission "
        "controller computed {} from the given PriorityClass name",
        *stated, value));
  }
  const std::string_view policy =
      found ? text(*found, "preemptionPolicy") : std::string_view("PreemptLowerPriority");
  const std::string_view stated_policy = json::get_string(write.object, "spec", "preemptionPolicy");
  if (!policy.empty() && !stated_policy.empty() && stated_policy != policy) {
    return write.refuse(std::format(
        "the string value of PreemptionPolicy ({}) must not be provided in pod spec; priority "
        "admission controller computed {} from the given PriorityClass name",
        stated_policy, policy));
  }
  if (found && name.empty()) {
    json::set(write.object, {"spec", "priorityClassName"},
              json::Value(json::String(kube::name_of(*found))));
  }
  json::set(write.object, {"spec", "priority"}, json::Value(value));
  if (!policy.empty())
    json::set(write.object, {"spec", "preemptionPolicy"}, json::Value(json::String(policy)));
  return {};
}

kube::Outcome<> check_priority_class(Write& write) {
  if (!write.is_of(priority_classes) || !json::get_bool(write.object, "globalDefault")) return {};
  const json::Value* known = default_priority_class(write.cluster);
  if (!known || (write.old && kube::name_of(*known) == kube::name_of(write.object))) return {};
  return write.refuse(
      std::format("PriorityClass {} is already marked as default. Only one default can exist",
                  kube::name_of(*known)));
}

kube::Outcome<> keep_priority_class(Write& write) {
  const std::string_view name = write.object_name();
  const bool of_system = name == "system-node-critical" || name == "system-cluster-critical";
  if (write.operation != Operation::remove || !write.is_of(priority_classes) || !of_system)
    return {};
  return write.refuse("this is a system priority class and cannot be deleted");
}

kube::Outcome<> tolerate_failing_nodes(Write& write) {
  if (!write.is_of(pods)) return {};
  json::Array& tolerations = json::ensure_array(write.object, {"spec", "tolerations"});
  for (std::string_view taint : failing_node_taints) {
    const bool tolerated = std::ranges::any_of(tolerations, [&](const json::Value& toleration) {
      const std::string_view key = text(toleration, "key");
      const std::string_view effect = text(toleration, "effect");
      return (key == taint || key.empty()) && (effect == "NoExecute" || effect.empty());
    });
    if (tolerated) continue;
    const int toleration_seconds = taint == not_ready ? write.tolerations.not_ready_seconds
                                                      : write.tolerations.unreachable_seconds;
    tolerations.push_back(json::Value{{"key", json::String(taint)},
                                      {"operator", "Exists"},
                                      {"effect", "NoExecute"},
                                      {"tolerationSeconds", toleration_seconds}});
  }
  return {};
}

kube::Outcome<> label_with_topology(Write& write) {
  const bool binds = write.row.group_resource() == pods && write.context.subresource == "binding";
  if (!binds && !write.creates(pods)) return {};
  const std::string_view name = json::get_string(write.object, "spec", "nodeName");
  const json::Value* node = name.empty() ? nullptr : write.cluster.find(nodes, {}, name);
  if (!node) return {};
  for (std::string_view label : topology_labels) {
    const json::Value* place = json::find(*node, "metadata", "labels", label);
    if (place) json::set(write.object, {"metadata", "labels", label}, *place);
  }
  return {};
}

namespace {

/// Whatever `narrow` tolerates, `wide` does as well.
bool covers(const json::Value& wide, const json::Value& narrow) {
  if (json::equal(wide, narrow)) return true;
  const std::string_view key = text(wide, "key");
  const std::string_view op = text(wide, "operator");
  const std::string_view effect = text(wide, "effect");
  if (text(narrow, "key") != key && (!key.empty() || op != "Exists")) return false;
  if (text(narrow, "effect") != effect && !effect.empty()) return false;
  if (effect == "NoExecute") {
    const auto limit = json::get_int(wide, "tolerationSeconds");
    const auto wanted = json::get_int(narrow, "tolerationSeconds");
    if (limit && (!wanted || *wanted > *limit)) return false;
  }
  return op == "Exists" ||
         (text(narrow, "operator") == op && text(narrow, "value") == text(wide, "value"));
}

/// Key, effect, operator and value. Tolerations of one group differ only in their seconds.
using TolerationGroup =
    std::tuple<std::string_view, std::string_view, std::string_view, std::string_view>;

TolerationGroup group_of(const json::Value& toleration) {
  const std::string_view op = text(toleration, "operator");
  return {text(toleration, "key"), text(toleration, "effect"), op,
          op == "Exists" ? std::string_view() : text(toleration, "value")};
}

/// Those of both, without those that others cover.
json::Array merged_tolerations(const json::Array* first, const json::Array* second) {
  json::Array all;
  for (const json::Array* list : {first, second}) {
    if (list) all.insert(all.end(), list->begin(), list->end());
  }
  // Only the widest of six groups can cover a toleration, so not all pairs are compared.
  std::map<TolerationGroup, std::size_t> widest;
  for (std::size_t i = 0; i < all.size(); ++i) {
    std::size_t& best = widest.try_emplace(group_of(all[i]), i).first->second;
    if (!covers(all[best], all[i])) best = i;
  }
  json::Array merged;
  for (std::size_t i = 0; i < all.size(); ++i) {
    const auto [key, effect, op, value] = group_of(all[i]);
    const TolerationGroup groups[] = {{key, effect, op, value},    {key, "", op, value},
                                      {key, effect, "Exists", ""}, {key, "", "Exists", ""},
                                      {"", effect, "Exists", ""},  {"", "", "Exists", ""}};
    const bool covered = std::ranges::any_of(groups, [&](const TolerationGroup& group) {
      const auto found = widest.find(group);
      return found != widest.end() && found->second != i && covers(all[found->second], all[i]);
    });
    if (!covered) merged.push_back(all[i]);
  }
  return merged;
}

kube::Outcome<> schedule_as(Write& write, const json::Value& runtime_class) {
  if (const json::Object* labels = json::get_object(runtime_class, "scheduling", "nodeSelector")) {
    for (const auto& [label, value] : *labels) {
      const std::string_view wanted = json::as_string(value);
      const json::Value* stated = json::find(write.object, "spec", "nodeSelector", label);
      if (stated && json::as_string(*stated) != wanted) {
        const std::string_view name = label;
        return write.refuse(std::format(
            "conflict: runtimeClass.scheduling.nodeSelector[{}] = {}; pod.spec.nodeSelector[{}] = "
            "{}",
            name, wanted, name, json::as_string(*stated)));
      }
    }
    json::Object& selector = json::ensure_object(write.object, "spec", "nodeSelector");
    for (const auto& [label, value] : *labels) selector[label] = value;
  }
  if (const json::Array* more = json::get_array(runtime_class, "scheduling", "tolerations")) {
    json::set(write.object, {"spec", "tolerations"},
              merged_tolerations(json::get_array(write.object, "spec", "tolerations"), more));
  }
  return {};
}

/// The class that the pod names, null without one; 403 when it is not there.
kube::Outcome<const json::Value*> runtime_class_of(Write& write) {
  const std::string_view name = json::get_string(write.object, "spec", "runtimeClassName");
  if (name.empty()) return nullptr;
  const json::Value* found = write.cluster.find(runtime_classes, {}, name);
  if (!found) {
    return write.refuse(
        std::format("pod rejected: RuntimeClass {} not found", kube::go_quote(name)));
  }
  return found;
}

}  // namespace

kube::Outcome<> apply_runtime_class(Write& write) {
  if (!write.creates(pods)) return {};
  const json::Value* found = TRY(runtime_class_of(write));
  if (!found) return {};
  if (const json::Value* overhead = json::find(*found, "overhead", "podFixed")) {
    const json::Value* stated = json::find(write.object, "spec", "overhead");
    if (stated && !json::equal_semantic(stated, overhead)) {
      return write.refuse(
          "pod rejected: Pod's Overhead doesn't match RuntimeClass's defined Overhead");
    }
    json::set(write.object, {"spec", "overhead"}, *overhead);
  }
  return schedule_as(write, *found);
}

kube::Outcome<> check_runtime_class(Write& write) {
  if (!write.creates(pods)) return {};
  const json::Value* found = TRY(runtime_class_of(write));
  const json::Value* overhead = found ? json::find(*found, "overhead", "podFixed") : nullptr;
  const json::Value* stated = json::find(write.object, "spec", "overhead");
  if (json::equal_semantic(stated, overhead)) return {};
  return write.refuse(
      overhead ? "pod rejected: Pod's Overhead doesn't match RuntimeClass's defined Overhead"
               : "pod rejected: Pod Overhead set without corresponding RuntimeClass defined "
                 "Overhead");
}

}  // namespace tripod::apiserver::admission
