// What the numbers of a status have to do with each other.

#include <format>

#include "firmware/kube/object.h"
#include "firmware/kube/validation/parts.h"
#include "firmware/kube/values/quantity.h"
#include "platform/base/text.h"

namespace tripod::kube::validation {

namespace {

/// `fields`, blank-separated, are counts of zero or more.
struct Counts {
  std::string_view kind;
  std::string_view fields;
  std::string_view parts;  // those of them that are at most status.replicas
};

constexpr Counts counts[] = {
    {"DaemonSet",
     "currentNumberScheduled numberMisscheduled desiredNumberScheduled numberReady "
     "observedGeneration updatedNumberScheduled numberAvailable numberUnavailable collisionCount",
     {}},
    {"Deployment",
     "observedGeneration replicas updatedReplicas readyReplicas availableReplicas "
     "unavailableReplicas collisionCount",
     "updatedReplicas readyReplicas availableReplicas"},
    {"PodDisruptionBudget", "disruptionsAllowed currentHealthy desiredHealthy expectedPods", {}},
    {"ReplicaSet",
     "replicas fullyLabeledReplicas readyReplicas availableReplicas observedGeneration",
     "fullyLabeledReplicas readyReplicas availableReplicas"},
    {"ReplicationController",
     "replicas fullyLabeledReplicas readyReplicas availableReplicas observedGeneration",
     "fullyLabeledReplicas readyReplicas availableReplicas"},
    {"StatefulSet",
     "replicas readyReplicas currentReplicas updatedReplicas availableReplicas observedGeneration "
     "collisionCount",
     "readyReplicas currentReplicas updatedReplicas availableReplicas"},
};

template <typename Visit>
void each_word(std::string_view words, const Visit& visit) {
  while (!words.empty()) {
    const std::size_t end = std::min(words.find(' '), words.size());
    visit(words.substr(0, end));
    words.remove_prefix(std::min(end + 1, words.size()));
  }
}

void check_phase(const Scope& object) {
  const std::string_view phase = json::get_string(object.value, "status", "phase");
  const bool deleting = is_deleting(object.value);
  if (phase == (deleting ? "Terminating" : "Active")) return;
  object.add(invalid("status.Phase", phase,
                     deleting ? "may only be 'Terminating' if `deletionTimestamp` is not empty"
                              : "may only be 'Active' if `deletionTimestamp` is empty"));
}

void check_node_status(const Scope& status) {
  for (std::string_view list : {"capacity", "allocatable"}) {
    status.with(list, [](const Scope& amounts) {
      for (const auto& [name, value] : amounts.value.get_object()) {
        check_quantity(amounts, name);
        if (name == "pods" &&
            !Quantity::parse(json::as_string(value)).value_or(Quantity()).is_whole())
          amounts.check(name, {"must be an integer"});
      }
    });
  }
}

/// A migration begins once and ends once.
void check_migration_status(const Scope& object, const json::Value& old) {
  const std::string_view revision = json::get_string(object.value, "status", "resourceVersion");
  const std::string_view before = json::get_string(old, "status", "resourceVersion");
  if (!revision.empty() && !to_number<std::uint64_t>(revision))
    object.add(invalid("status.resourceVersion", revision, "must be a non-negative integer"));
  if (!before.empty() && revision != before)
    object.add(invalid("status.resourceVersion", revision, "field is immutable"));
  int ends = 0;
  for (const std::string_view type : {"Succeeded", "Failed"}) {
    const bool holds = condition_status(object.value, type) == "True";
    ends += holds;
    if (!holds && condition_status(old, type) == "True")
      object.add(invalid("status.conditions", type, "must stay True once it is True"));
  }
  if (ends > 1)
    object.add(forbidden("status.conditions", "Succeeded and Failed must not both be True"));
}

}  // namespace

void check_status(std::string_view kind, const Scope& object, const json::Value* old) {
  if (kind == "StorageVersionMigration" && old) return check_migration_status(object, *old);
  if (kind == "Namespace") return check_phase(object);
  if (kind == "Node") return object.with("status", check_node_status);
  if (kind == "Job" && old) return check_job_status(object, *old);
  if (kind == "CertificateSigningRequest" && old) return check_certificate_status(object, *old);
  if (kind == "PodCertificateRequest" && old) return check_pod_certificate_status(object, *old);
  if (kind == "DeviceTaintRule") return object.with("status", check_conditions);
  if (kind == "ResourceClaim") return check_device_claim_status(object, old);
  const auto* rule = std::ranges::find(counts, kind, &Counts::kind);
  if (rule == std::end(counts)) return;
  object.with("status", [rule](const Scope& status) {
    const auto number = [&status](std::string_view key) {
      return json::get_int(status.value, key).value_or(0);
    };
    each_word(rule->fields, [&](std::string_view key) { status.non_negative(key); });
    const auto at_most = [&](std::string_view key, std::string_view bound, std::string_view name) {
      if (number(key) <= number(bound)) return;
      status.add(invalid(status.path.child(key), number(key),
                         std::format("cannot be greater than {}", name)));
    };
    each_word(rule->parts,
              [&](std::string_view key) { at_most(key, "replicas", "status.replicas"); });
    if (!rule->parts.empty()) at_most("availableReplicas", "readyReplicas", "readyReplicas");
  });
}

}  // namespace tripod::kube::validation
