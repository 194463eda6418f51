#include "firmware/claims/objects/plan.h"

#include <algorithm>
#include <format>

#include "firmware/claims/objects/clean.h"
#include "firmware/kube/quota/usage.h"
#include "platform/base/check.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::operations::objects {
namespace {

constexpr int owner_depth_max = 16;  // owner references may form a cycle

constexpr std::pair<std::string_view, Stage> stages_of_kinds[] = {
    {"ServiceAccount", Stage::accounts},
    {"Role.rbac.authorization.k8s.io", Stage::accounts},
    {"RoleBinding.rbac.authorization.k8s.io", Stage::configuration},
    {"Secret", Stage::configuration},
    {"ConfigMap", Stage::configuration},
    {"NetworkPolicy.networking.k8s.io", Stage::configuration},
    {"ResourceClaim.resource.k8s.io", Stage::configuration},
    {"ResourceClaimTemplate.resource.k8s.io", Stage::configuration},
    {"PersistentVolumeClaim", Stage::claims},
    {"LimitRange", Stage::limits},
    {"Service", Stage::services},
    {"Pod", Stage::workloads},
    {"ReplicationController", Stage::workloads},
    {"ReplicaSet.apps", Stage::workloads},
    {"Deployment.apps", Stage::workloads},
    {"StatefulSet.apps", Stage::workloads},
    {"DaemonSet.apps", Stage::workloads},
    {"Job.batch", Stage::workloads},
    {"CronJob.batch", Stage::workloads},
    {"ResourceQuota", Stage::quotas},
    {"APIService.apiregistration.k8s.io", Stage::extensions},
    {"MutatingWebhookConfiguration.admissionregistration.k8s.io", Stage::extensions},
    {"ValidatingWebhookConfiguration.admissionregistration.k8s.io", Stage::extensions},
};

constexpr std::string_view transient_kinds[] = {"Event",
                                                "Event.events.k8s.io",
                                                "Lease.coordination.k8s.io",
                                                "LeaseCandidate.coordination.k8s.io",
                                                "CSIStorageCapacity.storage.k8s.io",
                                                "PodCertificateRequest.certificates.k8s.io"};

Stage stage_of(const json::Value& object) {
  const std::string name = kind_name(object);
  for (const auto& [kind, stage] : stages_of_kinds) {
    if (kind == name) return stage;
  }
  return kube::namespace_of(object).empty() ? Stage::cluster : Stage::extensions;
}

bool is_derived(const json::Value& object, std::span<const json::Value> saved) {
  const std::string kind = kind_name(object);
  const std::string controller = kube::controller_of(object).value_or(kube::OwnerReference()).kind;
  if (kind == "Pod")
    return !controller.empty() || !kube::annotation(object, "kubernetes.io/config.mirror").empty();
  if (kind == "ReplicaSet.apps") return controller == "Deployment";
  if (kind == "ControllerRevision.apps")
    return controller == "StatefulSet" || controller == "DaemonSet";
  if (kind == "Job.batch") return controller == "CronJob";
  if (kind == "ResourceClaim.resource.k8s.io") return controller == "Pod";
  if (kind == "ConfigMap") return kube::name_of(object) == "kube-root-ca.crt";
  if (kind == "EndpointSlice.discovery.k8s.io") {
    const auto manager = kube::label(object, "endpointslice.kubernetes.io/managed-by");
    return manager == "endpointslice-controller.k8s.io" ||
           manager == "endpointslicemirroring-controller.k8s.io";
  }
  if (kind == "Endpoints") {
    return std::ranges::any_of(saved, [&](const json::Value& other) {
      const json::Object* selector = json::get_object(other, "spec", "selector");
      return selector != nullptr && !selector->empty() && kind_name(other) == "Service" &&
             kube::key_of(other) == kube::key_of(object);
    });
  }
  return std::ranges::contains(transient_kinds, kind);
}

/// Empty if the object should come back.
std::string_view reason_to_omit(const json::Value& object) {
  const std::string kind = kind_name(object);
  // A deleted claim is not omitted: it stays in use, with its data, for as long as its pod runs.
  if (kind == "PersistentVolumeClaim") {
    const auto controller = kube::controller_of(object);
    return controller && controller->kind == "Pod" ? "it lasts only as long as its pod" : "";
  }
  if (kube::is_deleting(object) && kind != "Namespace") return "it was being deleted";
  if (kind == "Pod" && kube::is_pod_finished(object)) return "it had finished";
  if (kind != "Job.batch") return "";
  if (is_finished_job(object))
    return json::get_int(object, "spec", "ttlSecondsAfterFinished")
               ? "it had finished, and was to be deleted"
               : "";
  const bool is_decided = kube::condition_status(object, "SuccessCriteriaMet") == "True" ||
                          kube::condition_status(object, "FailureTarget") == "True";
  return is_decided ? "it was about to finish" : "";
}

Action action_for_existing(const json::Value& saved, const json::Value& existing) {
  if (is_unfinished(existing)) return Action::finish;
  const bool is_placeholder = is_blank_default_account(existing) &&
                              !is_blank_default_account(saved) &&
                              kube::uid_of(existing) != kube::uid_of(saved);
  return is_placeholder ? Action::create : Action::keep;
}

PlannedObject plan_object(const json::Value& object, std::span<const json::Value> saved,
                          const Destination& destination, std::span<const std::string> skipped) {
  PlannedObject planned{.saved = object, .stage = stage_of(object)};
  const auto decided = [&](Action action, std::string_view why) {
    planned.decide(action, std::string(why));
    return std::move(planned);
  };
  if (is_derived(object, saved)) return decided(Action::derive, "the cluster makes it as needed");
  if (std::ranges::any_of(
          skipped, [&](const std::string& each) { return matches_label(each, label_of(object)); }))
    return decided(Action::omit, "it is skipped");
  if (const std::string_view why = reason_to_omit(object); !why.empty())
    return decided(Action::omit, why);
  const auto served = destination.kinds.find(versioned_kind(object));
  if (served == destination.kinds.end() ||
      served->second.is_namespaced == kube::namespace_of(object).empty())
    return decided(Action::refuse,
                   std::format("the cluster does not serve {}; install its definition first",
                               versioned_kind(object)));
  planned.kind = served->second;
  if (const json::Value* existing = destination.find(object)) {
    if (kube::is_deleting(*existing))
      return decided(Action::refuse,
                     "it is still being deleted; see its finalizers, and the pods that use it");
    planned.action = action_for_existing(object, *existing);
  }
  if (planned.is_wanted()) clean_object(planned);
  return planned;
}

int owner_depth(const json::Value& object,
                const std::map<std::string_view, const json::Value*>& by_uid) {
  int depth = 0;
  for (const json::Value* at = &object; depth < owner_depth_max; ++depth) {
    const auto owners = kube::owners_of(*at);
    if (owners.empty()) break;
    const auto owner = by_uid.find(kube::controller_of(*at).value_or(owners.front()).uid);
    if (owner == by_uid.end()) break;
    at = owner->second;
  }
  return depth;
}

}  // namespace

kube::Resource ServedKind::resource() const {
  const std::string_view both = api_version;
  const std::size_t slash = both.find('/');
  if (slash == std::string_view::npos) return {"", both, plural, kind, is_namespaced};
  return {both.substr(0, slash), both.substr(slash + 1), plural, kind, is_namespaced};
}

const json::Value* Destination::find(const json::Value& saved) const {
  const auto found = existing.find(identity_of(saved));
  return found == existing.end() ? nullptr : &found->second;
}

const json::Value* find_named(std::span<const json::Value> items, std::string_view name) {
  const auto found = std::ranges::find(items, name, kube::name_of);
  return found == items.end() ? nullptr : &*found;
}

std::string kind_name(const json::Value& object) {
  return kube::kind_of(object).group_kind().to_string();
}

std::string label_of(const json::Value& object) {
  return std::format("{}/{}", kind_name(object), kube::name_of(object));
}

std::string identity_of(const json::Value& object) {
  return std::format("{}/{}", kind_name(object), kube::key_of(object));
}

std::string versioned_kind(const json::Value& object) {
  return std::format("{} of {}", json::get_string(object, "kind"),
                     json::get_string(object, "apiVersion"));
}

bool matches_label(std::string_view pattern, std::string_view label) {
  const auto wanted = split(pattern, '/');
  const auto parts = split(label, '/');
  if (wanted.size() > 2 || (wanted.size() == 2 && wanted.back() != parts.back())) return false;
  const std::string kind = lower(parts.front());
  return lower(wanted.front()) == kind || lower(wanted.front()) == kind.substr(0, kind.find('.'));
}

bool is_unfinished(const json::Value& existing) {
  return std::ranges::any_of(json::items_of(existing, "metadata", "managedFields"),
                             [](const json::Value& entry) {
                               return json::get_string(entry, "manager") == unfinished_manager;
                             });
}

bool is_blank_default_account(const json::Value& object) {
  const auto lacks = [&](const auto&... keys) {
    return json::equal_semantic(json::find(object, keys...), nullptr);
  };
  return label_of(object) == "ServiceAccount/default" && lacks("secrets") &&
         lacks("imagePullSecrets") &&
         json::find(object, "automountServiceAccountToken") == nullptr &&
         lacks("metadata", "labels") && lacks("metadata", "annotations");
}

bool has_content(std::span<const json::Value> saved) {
  return std::ranges::any_of(saved, [&](const json::Value& object) {
    return kind_name(object) != "Namespace" && !is_blank_default_account(object) &&
           !is_derived(object, saved);
  });
}

std::vector<PlannedObject> plan_objects(std::span<const json::Value> saved,
                                        const Destination& destination,
                                        std::span<const std::string> skipped) {
  std::map<std::string_view, const json::Value*> by_uid;
  for (const json::Value& object : saved) by_uid[kube::uid_of(object)] = &object;
  std::multimap<std::tuple<Stage, int, int, std::string>, PlannedObject> ordered;
  ServiceAddresses addresses = destination.addresses;
  // Until a new Service gets its saved status, it has any free address of the pool.
  for (const json::Value& object : saved) {
    const json::Value* existing = destination.find(object);
    if (existing == nullptr || kind_name(object) != "Service" || !is_unfinished(*existing))
      continue;
    const auto own = std::ranges::find(addresses.services, kube::key_of(object), kube::key_of);
    if (own != addresses.services.end()) json::erase(*own, {"status"});
  }
  for (const json::Value& object : saved) {
    PlannedObject planned = plan_object(object, saved, destination, skipped);
    int rank = 0;
    if (planned.is_wanted() && planned.stage == Stage::services) {
      planned.notes = drop_unavailable_addresses(planned.object, planned.status, addresses);
      rank = assignment_rank(planned.object, planned.status);
      json::set(addresses.services.emplace_back(planned.object), {"status"}, planned.status);
    }
    const Stage stage = planned.stage;
    ordered.emplace(std::tuple(stage, rank, -owner_depth(object, by_uid), identity_of(object)),
                    std::move(planned));
  }
  std::vector<PlannedObject> plan;
  plan.reserve(ordered.size());
  for (auto& [rank, planned] : ordered) plan.push_back(std::move(planned));
  CHECK(plan.size() == saved.size());
  return plan;
}

std::vector<std::string> exceeded_limits(const json::Value& quota,
                                         std::span<const PlannedObject> plan, WallTime now) {
  kube::Amounts added;
  for (const PlannedObject& each : plan) {
    if (each.action != Action::create ||
        kube::namespace_of(each.object) != kube::namespace_of(quota))
      continue;
    const kube::GroupResource resource{kube::kind_of(each.object).group, each.kind.plural};
    if (kube::is_selected(quota, resource, each.object))
      kube::add(added, kube::usage_of(resource, each.object, now));
  }
  kube::Amounts used = kube::amounts_of(json::find(quota, "status", "used"));
  std::vector<std::string> exceeded;
  for (const auto& [name, limit] : kube::amounts_of(json::find(quota, "spec", "hard"))) {
    const kube::Quantity needed = used[name] + added[name];
    if (added[name] > kube::Quantity() && needed > limit)
      exceeded.push_back(std::format("{}: it limits {} to {}; raise that to {}", label_of(quota),
                                     name, limit.to_string(), needed.to_string()));
  }
  return exceeded;
}

}  // namespace tripod::operations::objects
