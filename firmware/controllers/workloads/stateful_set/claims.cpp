// Names, volumes and claims: what makes a pod of a StatefulSet that pod.

#include "firmware/controllers/workloads/revisions.h"
#include "firmware/controllers/workloads/stateful_set/plan.h"
#include "platform/json/items.h"

namespace tripod::controllers::stateful {
namespace {

std::string claim_name(const Plan& plan, const json::Value& claim, std::int64_t ordinal) {
  return std::format("{}-{}-{}", kube::name_of(claim), kube::name_of(plan.owner), ordinal);
}

const json::Array* claim_templates(const Plan& plan) {
  return json::get_array(plan.owner, "spec", "volumeClaimTemplates");
}

struct Owners {
  bool set = false;
  bool pod = false;
};

Owners wanted_owners(const Plan& plan, std::int64_t ordinal) {
  const auto deletes = [&](std::string_view when) {
    return json::get_string(plan.owner, "spec", "persistentVolumeClaimRetentionPolicy", when) ==
           "Delete";
  };
  const bool condemned = !plan.wants(ordinal);
  if (deletes("whenScaled")) return {.set = deletes("whenDeleted") && !condemned, .pod = condemned};
  return {.set = deletes("whenDeleted"), .pod = false};
}

/// The set was scaled down and up again, and the garbage collector is about to delete the claim.
bool goes_with_earlier_pod(const Plan& plan, std::int64_t ordinal, const json::Value& claim) {
  const std::string pod = std::format("{}-{}", kube::name_of(plan.owner), ordinal);
  return !plan.pods.contains(ordinal) &&
         json::get_string(plan.owner, "spec", "persistentVolumeClaimRetentionPolicy",
                          "whenScaled") == "Delete" &&
         std::ranges::any_of(json::items_of(claim, "metadata", "ownerReferences"),
                             [&](const json::Value& owner) {
                               return json::get_string(owner, "kind") == "Pod" &&
                                      json::get_string(owner, "name") == pod;
                             });
}

/// True if it was not so.
bool set_owner(json::Value& claim, const kube::Resource& resource, const json::Value& owner,
               bool wanted) {
  json::Array& all = json::ensure_array(claim, {"metadata", "ownerReferences"});
  const auto found = std::ranges::find_if(all, [&](const json::Value& each) {
    return json::get_string(each, "uid") == kube::uid_of(owner);
  });
  if (found == all.end() ? !wanted : wanted && json::get_bool(*found, "controller")) return false;
  if (found != all.end()) all.erase(found);
  if (wanted) all.push_back(controller_reference(resource, owner));
  return true;
}

/// An operator, or an earlier set or pod of the same name. The claim's end is then up to that one.
bool has_other_controller(const Plan& plan, const json::Value& pod, const json::Value& claim) {
  return std::ranges::any_of(
      json::items_of(claim, "metadata", "ownerReferences"), [&](const json::Value& owner) {
        const std::string_view uid = json::get_string(owner, "uid");
        if (uid == kube::uid_of(plan.owner) || uid == kube::uid_of(pod)) return false;
        const auto is_named = [&](std::string_view kind, const json::Value& object) {
          return json::get_string(owner, "kind") == kind &&
                 json::get_string(owner, "name") == kube::name_of(object);
        };
        return json::get_bool(owner, "controller") || is_named("StatefulSet", plan.owner) ||
               is_named("Pod", pod);
      });
}

json::Value claim_from(const Plan& plan, const json::Value& claim_template, std::int64_t ordinal) {
  json::Value claim = claim_template;
  json::erase(claim, {"status"});
  json::set(claim, {"metadata", "name"}, json::Value(claim_name(plan, claim_template, ordinal)));
  json::set(claim, {"metadata", "namespace"}, json::Value(kube::namespace_of(plan.owner)));
  if (const json::Object* labels =
          json::get_object(plan.owner, "spec", "selector", "matchLabels")) {
    for (const auto& [key, value] : *labels)
      kube::set_label(claim, std::string_view(key), json::as_string(value));
  }
  if (wanted_owners(plan, ordinal).set)
    set_owner(claim, kube::resources::stateful_sets, plan.owner, true);
  return claim;
}

}  // namespace

std::int64_t ordinal_of(std::string_view set, std::string_view pod) {
  constexpr std::size_t digits_max = 10;
  if (!pod.starts_with(set) || pod.size() < set.size() + 2 || pod[set.size()] != '-') return -1;
  const std::string_view digits = pod.substr(set.size() + 1);
  if (digits.size() > digits_max || digits.find_first_not_of("0123456789") != digits.npos)
    return -1;
  std::int64_t ordinal = 0;
  for (const char digit : digits) ordinal = ordinal * 10 + (digit - '0');
  return ordinal;
}

bool make_claims(Plan& plan, std::int64_t ordinal) {
  const json::Array* templates = claim_templates(plan);
  for (std::size_t i = 0; templates && i < templates->size(); ++i) {
    const std::string name = claim_name(plan, (*templates)[i], ordinal);
    if (const kube::ObjectPtr present = plan.view.claim(name)) {
      if (kube::is_deleting(*present) || goes_with_earlier_pod(plan, ordinal, *present))
        return false;
      continue;
    }
    if (plan.budget.is_spent() || (plan.has_overdue_pod && !plan.pods.contains(ordinal)))
      return false;
    Write write = create(kube::resources::claims, claim_from(plan, (*templates)[i], ordinal));
    const std::string_view set = kube::name_of(plan.owner);
    const std::string about =
        std::format("create Claim {} Pod {}-{} in StatefulSet {} ", name, set, ordinal, set);
    write.on_success = note(kube::resources::stateful_sets, plan.owner, kube::EventType::normal,
                            "SuccessfulCreate", about + "success");
    write.on_failure = note(kube::resources::stateful_sets, plan.owner, kube::EventType::warning,
                            "FailedCreate", about + "failed error: ");
    write.parallel = true;
    plan.budget.add(plan.claims, std::move(write));
  }
  return true;
}

bool settle_claims(Plan& plan, std::int64_t ordinal, const json::Value& pod) {
  const json::Array* templates = claim_templates(plan);
  for (std::size_t i = 0; templates && i < templates->size(); ++i) {
    const kube::ObjectPtr present = plan.view.claim(claim_name(plan, (*templates)[i], ordinal));
    if (!present) continue;
    json::Value claim = *present;
    const Owners wanted =
        has_other_controller(plan, pod, claim) ? Owners() : wanted_owners(plan, ordinal);
    const bool by_set = set_owner(claim, kube::resources::stateful_sets, plan.owner, wanted.set);
    const bool by_pod = set_owner(claim, kube::resources::pods, pod, wanted.pod);
    if (!by_set && !by_pod) continue;
    if (plan.budget.is_spent()) return false;
    plan.budget.add(plan.writes, update(kube::resources::claims, std::move(claim)));
  }
  return true;
}

json::Value pod_at(const Plan& plan, std::int64_t ordinal) {
  const json::Value* rolling = json::find(plan.owner, "spec", "updateStrategy", "rollingUpdate");
  const bool in_order =
      json::get_string(plan.owner, "spec", "updateStrategy", "type") != "OnDelete";
  // Places below the partition, or not reached by the update yet, keep the revision they have.
  const std::int64_t kept =
      rolling ? json::get_int(*rolling, "partition").value_or(0)
              : json::get_int(plan.owner, "status", "currentReplicas").value_or(0);
  const bool is_old = in_order && ordinal < plan.start() + kept;
  const std::string name = std::format("{}-{}", kube::name_of(plan.owner), ordinal);
  json::Value pod =
      pod_from_template(kube::resources::stateful_sets, plan.owner,
                        is_old ? &plan.current_template : &plan.updated_template, name, false);
  kube::set_label(pod, "statefulset.kubernetes.io/pod-name", name);
  kube::set_label(pod, "apps.kubernetes.io/pod-index", std::to_string(ordinal));
  kube::set_label(pod, revision_label, is_old ? plan.current : plan.updated);
  json::set(pod, {"spec", "hostname"}, json::Value(name));
  json::set(pod, {"spec", "subdomain"},
            json::Value(json::get_string(plan.owner, "spec", "serviceName")));
  json::Array volumes;
  std::set<std::string_view> claimed;
  const json::Array* templates = claim_templates(plan);
  for (std::size_t i = 0; templates && i < templates->size(); ++i) {
    const json::Value& each = (*templates)[i];
    claimed.insert(kube::name_of(each));
    json::Object source{{"claimName", claim_name(plan, each, ordinal)}};
    volumes.push_back(
        json::Object{{"name", kube::name_of(each)}, {"persistentVolumeClaim", std::move(source)}});
  }
  const json::Array* others = json::get_array(pod, "spec", "volumes");
  for (std::size_t i = 0; others && i < others->size(); ++i) {
    if (!claimed.contains(json::get_string((*others)[i], "name"))) volumes.push_back((*others)[i]);
  }
  if (!volumes.empty()) json::set(pod, {"spec", "volumes"}, std::move(volumes));
  return pod;
}

}  // namespace tripod::controllers::stateful
