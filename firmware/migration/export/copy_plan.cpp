#include "firmware/migration/export/copy_plan.h"

#include <algorithm>
#include <ranges>

#include "firmware/admin/errors.h"
#include "firmware/kube/client/objects.h"
#include "firmware/kube/match/node_fit.h"
#include "firmware/kube/volumes/claim_hold.h"
#include "firmware/kube/volumes/replicated_volumes.h"
#include "firmware/kube/volumes/shared_claims.h"
#include "firmware/migration/objects/volumes.h"
#include "firmware/migration/objects/workloads.h"
#include "firmware/migration/transfer/pod_manifest.h"
#include "platform/base/check.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::operations::exporting {
namespace {

namespace resources = kube::resources;

bool is_a(const json::Value& object, const kube::Resource& resource) {
  return json::get_string(object, "kind") == resource.kind &&
         kube::kind_of(object).group == resource.group;
}

auto all_of_kind(Objects cluster, const kube::Resource& resource,
                 std::string_view name_space = {}) {
  return cluster | std::views::filter([resource, name_space](const json::Value& object) {
           return is_a(object, resource) && kube::namespace_of(object) == name_space;
         });
}

/// A null value if there is none.
const json::Value& find_named(Objects cluster, const kube::Resource& resource,
                              std::string_view name_space, std::string_view name) {
  static const json::Value absent;
  for (const json::Value& object : all_of_kind(cluster, resource, name_space)) {
    if (kube::name_of(object) == name) return object;
  }
  return absent;
}

/// A null value if there is none.
const json::Value& find_by_uid(Objects cluster, std::string_view uid) {
  static const json::Value absent;
  const auto found = std::ranges::find(cluster, uid, kube::uid_of);
  return found == cluster.end() ? absent : *found;
}

const json::Value& volume_of(Objects cluster, const json::Value& claim) {
  return find_named(cluster, resources::volumes, {}, json::get_string(claim, "spec", "volumeName"));
}

std::string_view node_of(const json::Value& pod) {
  return json::get_string(pod, "spec", "nodeName");
}

std::string_view claim_of(const json::Value& volume) {
  return json::get_string(volume, "persistentVolumeClaim", "claimName");
}

bool is_node_ready(const json::Value& node) {
  return kube::condition_status(node, "Ready") == "True";
}

/// Ends with a slash. Empty unless the volume is a folder of a node.
std::string node_folder_of(const json::Value& volume) {
  const std::string path(migration::node_path_of(volume));
  return path.empty() || path.ends_with('/') ? path : path + "/";
}

bool is_node_folder(const json::Value& volume) {
  return !node_folder_of(volume).empty();
}

bool is_reachable_from(const json::Value& volume, const json::Value& node) {
  return kube::allows_node(json::find(volume, "spec", "nodeAffinity", "required"), node);
}

/// `pod` may be a template.
bool disturbs_copy(const json::Value& pod, const GroupedClaim& claim) {
  return std::ranges::any_of(json::items_of(pod, "spec", "volumes"), [&](const auto& volume) {
    return claim_of(volume) == claim.name &&
           (claim.is_exclusive || kube::writes_to_volume(pod, json::get_string(volume, "name")));
  });
}

/// The uids of the workloads that write to the claim, whose pods may be missing just now. Replicas
/// count as one writer: stopped in turn, those of a database would fail over between their copies.
std::set<std::string> writers_of(Objects cluster, std::string_view name_space,
                                 const GroupedClaim& claim) {
  std::set<std::string> writers;
  for (const json::Value& object : cluster) {
    if (kube::namespace_of(object) != name_space) continue;
    if (kube::uid_of(object) == claim.uid) writers.emplace(kube::controller_uid(object));
    const json::Value* pod = migration::pod_of(object);
    // A backup job that mounts all claims is no reason to stop all applications at once.
    if (pod == nullptr || json::get_string(*pod, "spec", "restartPolicy") != "Always" ||
        kube::is_pod_finished(object) || is_a(object, resources::replica_sets))
      continue;
    if (disturbs_copy(*pod, claim) || migration::ordinal_of_claim(object, claim.name))
      writers.emplace(pod == &object ? kube::controller_uid(object) : kube::uid_of(object));
  }
  writers.erase("");
  return writers;
}

/// fsGroup becomes a supplemental group, or the kubelet would change the files' owners.
json::Value user_of(const json::Value& pod, std::string_view volume) {
  const auto name = [](const json::Value& mount) { return json::get_string(mount, "name"); };
  for (const json::Value& container : json::items_of(pod, "spec", "containers")) {
    if (!std::ranges::contains(json::items_of(container, "volumeMounts"), volume, name)) continue;
    json::Object user;
    for (const char* key : {"runAsUser", "runAsGroup"}) {
      if (const auto id = json::get_int(pod, "spec", "securityContext", key)) user[key] = *id;
      if (const auto id = json::get_int(container, "securityContext", key)) user[key] = *id;
    }
    if (!user.contains("runAsUser")) continue;
    const auto given = json::items_of(pod, "spec", "securityContext", "supplementalGroups");
    json::Array groups(given.begin(), given.end());
    if (const auto id = json::get_int(pod, "spec", "securityContext", "fsGroup"))
      groups.push_back(*id);
    user["supplementalGroups"] = std::move(groups);
    return user;
  }
  return nullptr;
}

/// `in_use`: the nodes whose pods have the volume. One that attaches to a single node must stay.
Result<std::string> choose_node(Objects cluster, const json::Value& volume,
                                const std::set<std::string_view>& in_use) {
  const auto rank = [&](const json::Value* node) {
    const json::Value& drivers = find_named(cluster, csi_nodes, {}, kube::name_of(*node));
    const bool has_driver = std::ranges::contains(
        json::items_of(drivers, "spec", "drivers"),
        json::get_string(volume, "spec", "csi", "driver"),
        [](const json::Value& driver) { return json::get_string(driver, "name"); });
    const auto has_copy = [&](std::string_view role) {
      return kube::annotation(volume, role) == kube::name_of(*node);
    };
    return std::tuple(is_node_ready(*node), in_use.contains(kube::name_of(*node)),
                      has_copy(kube::replicated::primary_annotation),
                      has_copy(kube::replicated::replica_annotation), has_driver,
                      json::items_of(*node, "spec", "taints").empty());
  };
  const bool is_folder = is_node_folder(volume);
  std::vector<const json::Value*> nodes;
  for (const json::Value& node : all_of_kind(cluster, resources::nodes)) {
    const bool may_have_files = is_reachable_from(volume, node) && (!is_folder || in_use.empty());
    if (in_use.contains(kube::name_of(node)) || may_have_files) nodes.push_back(&node);
  }
  if (nodes.empty())
    return refuse("the node of the volume {} is not in the cluster", kube::name_of(volume));
  if (is_folder && nodes.size() > 1)
    return refuse(
        "the volume {} is a different folder on each of several nodes; let its pods run on the "
        "one node that has the files",
        kube::name_of(volume));
  const json::Value* best = std::ranges::max(nodes, {}, rank);
  if (!is_node_ready(*best)) return refuse("the node {} is not ready", kube::name_of(*best));
  return std::string(kube::name_of(*best));
}

/// Fails if a pod that keeps running writes into the folder through a claim of its own.
Result<> check_nested_claims(Objects cluster, const ClaimGroup& group, const std::string& folder,
                             std::string_view node) {
  for (const json::Value& volume : all_of_kind(cluster, resources::volumes)) {
    if (!node_folder_of(volume).starts_with(folder)) continue;
    const std::string_view name_space = json::get_string(volume, "spec", "claimRef", "namespace");
    const GroupedClaim inner{std::string(json::get_string(volume, "spec", "claimRef", "name")), ""};
    for (const json::Value& pod : all_of_kind(cluster, resources::pods, name_space)) {
      if (node_of(pod) != node || kube::is_pod_finished(pod) || is_of_transfer(pod) ||
          !disturbs_copy(pod, inner))
        continue;
      if (name_space != group.name_space || !group.conflicts_with(pod))
        return refuse("the pod {} writes into {} through another claim, {}", kube::key_of(pod),
                      folder, inner.name);
    }
  }
  return {};
}

Result<ReaderPlan> plan_reader(Objects cluster, const ClaimGroup& group,
                               const GroupedClaim& claim) {
  const json::Value& stored = find_named(cluster, resources::claims, group.name_space, claim.name);
  if (stored.is_null() || kube::uid_of(stored) != claim.uid)
    return refuse("the claim {} was deleted during the export", claim.name);
  const json::Value& volume = volume_of(cluster, stored);
  if (volume.is_null()) return refuse("the claim {} has lost its volume", claim.name);
  ReaderPlan reader;
  std::set<std::string_view> in_use;
  for (const json::Value& object : cluster) {
    if (kube::namespace_of(object) != group.name_space || is_of_transfer(object)) continue;
    const json::Value* pod = migration::pod_of(object);
    if (pod == nullptr) continue;
    const bool is_user = pod == &object && kube::is_user_of_claim(object, claim.name);
    if (is_user && !node_of(object).empty()) in_use.insert(node_of(object));
    if (reader.user.is_null() && migration::ordinal_of_claim(object, claim.name)) {
      const std::string suffix = std::format("-{}-", kube::name_of(object));
      reader.user = user_of(*pod, claim.name.substr(0, claim.name.rfind(suffix)));
    }
    for (const json::Value& each : json::items_of(*pod, "spec", "volumes")) {
      if (claim_of(each) != claim.name) continue;
      json::Value user = user_of(*pod, json::get_string(each, "name"));
      if (!user.is_null() && (is_user || reader.user.is_null())) reader.user = std::move(user);
    }
  }
  if (group.is_live && claim.is_exclusive && !in_use.empty())
    return refuse("a claim with ReadWriteOncePod cannot be read while its pod runs");
  reader.node = TRY(choose_node(cluster, volume, in_use));
  if (!group.is_live && is_node_folder(volume))
    TRY(check_nested_claims(cluster, group, node_folder_of(volume), reader.node));
  return reader;
}

bool takes_successor(json::Value node, const json::Value& pod, Objects volumes) {
  // This taint follows the field only after a moment.
  constexpr std::string_view cordon = "node.kubernetes.io/unschedulable";
  json::Array taints;
  for (const json::Value& taint : json::items_of(node, "spec", "taints")) {
    if (json::get_string(taint, "key") != cordon) taints.push_back(taint);
  }
  if (json::get_bool(node, "spec", "unschedulable"))
    taints.push_back(json::Object{{"key", cordon}, {"effect", "NoSchedule"}});
  json::set(node, {"spec", "taints"}, std::move(taints));
  return is_node_ready(node) && kube::selects_node(pod, node) &&
         kube::untolerated_taint(node, pod, {"NoSchedule", "NoExecute"}) == nullptr &&
         std::ranges::all_of(volumes,
                             [&](const auto& each) { return is_reachable_from(each, node); });
}

Result<> check_controller(Objects cluster, const json::Value& pod) {
  const std::string_view name = kube::name_of(pod);
  const auto controller = kube::controller_of(pod);
  if (!controller) return refuse("nothing would start the pod {} again", name);
  if (!is_replaceable(pod))
    return fail(ErrorCode::unavailable, std::format("the pod {} of the {} {} has not finished",
                                                    name, controller->kind, controller->name));
  if (controller->api_version.contains('.')) return {};
  const json::Value& owner = find_by_uid(cluster, controller->uid);
  if (owner.is_null() || kube::is_deleting(owner))
    return refuse("nothing would start the pod {} again", name);
  if (!json::get_string(owner, "spec", "template", "spec", "nodeName").empty())
    return refuse(
        "the pod {} would start again at once, because its template has a nodeName instead of a "
        "nodeSelector",
        name);
  return {};
}

bool is_name_server_that_pulls(const json::Value& container) {
  return json::get_string(container, "imagePullPolicy") == "Always" &&
         std::ranges::any_of(json::items_of(container, "ports"), [](const json::Value& port) {
           return json::get_int(port, "containerPort") == 53;
         });
}

Result<> check_stop(Objects cluster, const json::Value& pod) {
  const std::string_view name = kube::name_of(pod);
  if (!is_node_ready(find_named(cluster, resources::nodes, {}, node_of(pod))))
    return refuse("the pod {} cannot be stopped, because the node {} is not ready", name,
                  node_of(pod));
  if (kube::is_deleting(pod)) return {};
  TRY(check_controller(cluster, pod));
  if (std::ranges::any_of(json::items_of(pod, "spec", "containers"), is_name_server_that_pulls))
    return refuse(
        "the pod {} serves DNS, which its node may need to pull its image again; give it "
        "imagePullPolicy: IfNotPresent",
        name);
  std::vector<json::Value> volumes;
  for (const json::Value& each : json::items_of(pod, "spec", "volumes")) {
    if (claim_of(each).empty()) continue;
    const json::Value& claim =
        find_named(cluster, resources::claims, kube::namespace_of(pod), claim_of(each));
    if (kube::is_deleting(claim) || std::ranges::contains(kube::owners_of(claim), kube::uid_of(pod),
                                                          &kube::OwnerReference::uid))
      return refuse("the claim {} would be deleted when the pod {} stops", claim_of(each), name);
    volumes.push_back(volume_of(cluster, claim));
  }
  bool has_node = false;
  for (const json::Value& node : all_of_kind(cluster, resources::nodes)) {
    if (!takes_successor(node, pod, volumes)) continue;
    if (kube::name_of(node) != node_of(pod) && std::ranges::any_of(volumes, is_node_folder))
      return refuse(
          "the pod {} could start again on {}, but its files are on {}; give it a nodeSelector",
          name, kube::name_of(node), node_of(pod));
    has_node = true;
  }
  if (has_node) return {};
  return refuse(
      "the pod {} could not start again, because the node {} is cordoned, or its taints or labels "
      "have changed",
      name, node_of(pod));
}

bool is_labelled_primary(const json::Value& pod) {
  const json::Object* labels = json::get_object(pod, "metadata", "labels");
  return labels != nullptr && std::ranges::any_of(*labels, [](const auto& label) {
           return json::as_string(label.value()) == "primary" ||
                  json::as_string(label.value()) == "master";
         });
}

json::Value selector_of(const json::Value& workload) {
  if (kube::kind_of(workload).group == "batch") {
    json::Value selector;
    json::ensure_array(selector, {"matchExpressions"})
        .push_back(json::Object{{"key", "job-name"}, {"operator", "Exists"}});
    if (const json::Value* labels = kube::labels_of(*migration::pod_of(workload)))
      json::set(selector, {"matchLabels"}, *labels);
    return selector;
  }
  const json::Value* selector = json::find(workload, "spec", "selector");
  if (selector == nullptr) return json::Object();
  if (!is_a(workload, resources::replication_controllers)) return *selector;
  return json::Object{{"matchLabels", *selector}};
}

json::Array held_selectors(Objects cluster, const ClaimGroup& group) {
  json::Array selectors;
  const auto add = [&](json::Value selector) {
    if (!std::ranges::contains(selectors, selector)) selectors.push_back(std::move(selector));
  };
  for (const json::Value& object : cluster) {
    if (kube::namespace_of(object) != group.name_space) continue;
    const json::Value* pod = migration::pod_of(object);
    if (pod == nullptr || kube::is_pod_finished(object) || is_of_transfer(object)) continue;
    for (const GroupedClaim& claim : group.claims) {
      if (const auto ordinal = migration::ordinal_of_claim(object, claim.name)) {
        json::Value selector;
        json::set(selector, {"matchLabels", "statefulset.kubernetes.io/pod-name"},
                  json::Value(std::format("{}-{}", kube::name_of(object), *ordinal)));
        add(std::move(selector));
      }
      if (!disturbs_copy(*pod, claim)) continue;
      if (pod != &object) {
        add(selector_of(object));
      } else if (const auto owner = kube::controller_of(object);
                 !owner || owner->api_version.contains('.')) {
        add(json::Object());  // an operator may give the next pod any labels
      }
    }
  }
  return selectors;
}

bool is_workload_back(const kube::OwnerReference& controller, Objects earlier, Objects now) {
  const json::Value& owner = find_by_uid(now, controller.uid);
  if (owner.is_null() && !controller.api_version.contains('.')) return true;  // it was deleted
  const auto is_ready_replica = [&](const json::Value& pod) {
    return is_a(pod, resources::pods) && kube::controller_uid(pod) == controller.uid &&
           kube::is_pod_ready(pod) && !kube::is_deleting(pod);
  };
  std::int64_t wanted = std::ranges::count_if(earlier, is_ready_replica);
  std::int64_t ready = std::ranges::count_if(now, is_ready_replica);
  // Import reads the status of the workload, which follows that of the pods after a moment.
  for (const json::Value* workload : {&owner, &find_by_uid(now, kube::controller_uid(owner))}) {
    const auto replicas = json::get_int(*workload, "spec", "replicas");
    if (!replicas) continue;
    wanted = std::min(wanted, *replicas);
    ready = std::min(ready, json::get_int(*workload, "status", "readyReplicas").value_or(0));
  }
  return ready >= wanted;
}

}  // namespace

std::string ClaimGroup::label() const {
  return join(claims | std::views::transform([&](const auto& claim) { return key_of(claim); }),
              ",");
}

bool ClaimGroup::conflicts_with(const json::Value& pod) const {
  return !is_live && !node_of(pod).empty() && kube::label(pod, transfer_label) != "export" &&
         std::ranges::any_of(claims, [&](const auto& claim) { return disturbs_copy(pod, claim); });
}

bool is_of_transfer(const json::Value& object) {
  return is_a(object, resources::pods) && !kube::label(object, transfer_label).empty();
}

ClaimKeys copied_claims(const migration::StoragePlan& storage) {
  ClaimKeys keys;
  for (const auto& [key, claim] : storage.claims) {
    if (claim.data == migration::ClaimData::copied) keys.insert(key);
  }
  return keys;
}

std::vector<ClaimGroup> group_claims(Objects cluster, const ClaimKeys& copied,
                                     const ClaimKeys& live) {
  std::vector<ClaimGroup> groups;
  std::vector<std::set<std::string>> writers;  // of each group
  for (const std::string& key : copied) {
    const auto [name_space, name] = kube::split_key(key);
    const json::Value& stored = find_named(cluster, resources::claims, name_space, name);
    const GroupedClaim claim{std::string(name), std::string(kube::uid_of(stored)),
                             std::ranges::contains(json::items_of(stored, "spec", "accessModes"),
                                                   "ReadWriteOncePod", json::as_string)};
    ClaimGroup group{std::string(name_space), {claim}, live.contains(key)};
    auto own = group.is_live ? std::set<std::string>() : writers_of(cluster, name_space, claim);
    for (auto&& [other, theirs] : std::views::zip(groups, writers)) {
      if (other.name_space != name_space || std::ranges::find_first_of(own, theirs) == own.end())
        continue;
      own.merge(std::exchange(theirs, {}));
      std::ranges::move(other.claims, std::back_inserter(group.claims));
      other.claims.clear();
    }
    std::ranges::sort(group.claims, {}, &GroupedClaim::name);
    groups.push_back(std::move(group));
    writers.push_back(std::move(own));
  }
  std::erase_if(groups, [](const ClaimGroup& group) { return group.claims.empty(); });
  return groups;
}

bool is_saved(const ClaimGroup& group, const ExportIndex& index) {
  std::set<std::string> times;
  for (const GroupedClaim& claim : group.claims) {
    const ExportedClaim* saved = index.find_claim(group.key_of(claim));
    if (saved == nullptr || saved->uid != claim.uid || (saved->is_live && !group.is_live))
      return false;
    times.insert(saved->time);
  }
  return times.size() == 1;
}

Result<CopyPlan> plan_copy(Objects cluster, const ClaimGroup& group) {
  CHECK(!group.claims.empty());
  CopyPlan plan;
  for (const GroupedClaim& claim : group.claims)
    plan.readers.push_back(TRY(plan_reader(cluster, group, claim)));
  if (group.is_live) return plan;
  std::int64_t priority_max = 0;
  for (const json::Value& pod : all_of_kind(cluster, resources::pods, group.name_space)) {
    const auto uses = [&](const auto& claim) { return kube::is_user_of_claim(pod, claim.name); };
    if (std::ranges::none_of(group.claims, uses)) continue;
    if (const auto priority = json::get_int(pod, "spec", "priority").value_or(0);
        priority > priority_max) {
      priority_max = priority;
      plan.priority_class = json::get_string(pod, "spec", "priorityClassName");
    }
    if (!group.conflicts_with(pod)) continue;
    TRY(check_stop(cluster, pod));
    plan.stopped.push_back(pod);
  }
  // Replicas go first, so that none is promoted. Operators give the primary a label.
  std::ranges::sort(plan.stopped, std::greater(), [](const json::Value& pod) {
    return std::pair(!is_labelled_primary(pod), kube::name_of(pod));
  });
  plan.held = held_selectors(cluster, group);
  plan.has_quota = !all_of_kind(cluster, resources::resource_quotas, group.name_space).empty();
  return plan;
}

Result<> check_start_order(Objects cluster, const CopyPlan& plan) {
  for (const json::Value& pod : plan.stopped) {
    const json::Value& set = find_by_uid(cluster, kube::controller_uid(pod));
    if (!is_a(set, resources::stateful_sets) ||
        json::get_string(set, "spec", "podManagementPolicy") == "Parallel")
      continue;
    const std::string prefix = std::format("{}-", kube::name_of(set));
    const int own = to_number<int>(split(kube::name_of(pod), '-').back()).value_or(0);
    for (auto i = json::get_int(set, "spec", "ordinals", "start").value_or(0); i < own; ++i) {
      const std::string name = prefix + std::to_string(i);
      const json::Value& earlier =
          find_named(cluster, resources::pods, kube::namespace_of(pod), name);
      if (!kube::is_pod_ready(earlier) || kube::is_deleting(earlier))
        return fail(ErrorCode::unavailable,
                    std::format("the pod {} would not start again while {} is not ready",
                                kube::name_of(pod), name));
    }
  }
  return {};
}

bool is_replaceable(const json::Value& pod) {
  return kube::controller_of(pod) && json::get_string(pod, "spec", "restartPolicy") == "Always";
}

std::vector<std::string> pods_not_replaced(Objects earlier, Objects now) {
  const auto is_claim = [](const json::Value& volume) { return !claim_of(volume).empty(); };
  std::vector<std::string> keys;
  for (const json::Value& pod : earlier) {
    const auto controller = kube::controller_of(pod);
    if (!controller || !is_replaceable(pod) || !kube::is_pod_ready(pod) ||
        std::ranges::none_of(json::items_of(pod, "spec", "volumes"), is_claim))
      continue;
    const json::Value& same = find_by_uid(now, kube::uid_of(pod));
    if ((same.is_null() || kube::is_deleting(same)) && !is_workload_back(*controller, earlier, now))
      keys.push_back(kube::key_of(pod));
  }
  return keys;
}

Plan describe_copy(const ClaimGroup& group, const CopyPlan& copy) {
  Plan plan{.action = group.label()};
  if (group.is_live) {
    plan.action += ": its pods keep running, so its files may not fit together";
  } else if (copy.stopped.empty()) {
    plan.action += ": no pod writes to it now";
  }
  const std::string during = ", during the copy of " + group.label();
  for (const json::Value& pod : copy.stopped) {
    const std::string key = kube::key_of(pod);
    plan.pauses.push_back(
        {PauseKind::application, key, false, std::format("the pod {}{}", key, during)});
    std::vector<std::string_view> lost;
    for (const json::Value& volume : json::items_of(pod, "spec", "volumes")) {
      if (json::find(volume, "emptyDir") != nullptr || json::find(volume, "ephemeral") != nullptr)
        lost.push_back(json::get_string(volume, "name"));
    }
    if (lost.empty()) continue;
    plan.losses.push_back(
        {.kind = LossKind::files,
         .subject = key,
         .board = std::string(node_of(pod)),
         .text = std::format("the temporary volumes of the pod {}: {}", key, join(lost, ", "))});
  }
  if (std::ranges::contains(copy.held, json::Value(json::Object())))
    plan.notes.push_back(std::format("No new pod starts in {}{}.", group.name_space, during));
  return plan;
}

}  // namespace tripod::operations::exporting
