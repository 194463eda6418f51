#pragma once
// One StatefulSet and its pods by their places in the row, as a plan being made. Shared by the
// steps of this folder; pure.

#include <map>
#include <string>

#include "firmware/controllers/shell/write_budget.h"
#include "firmware/controllers/workloads/stateful_set/stateful_set.h"

namespace tripod::controllers::stateful {

struct Plan {
  const StatefulSetView& view;
  const json::Value& owner;
  WallTime now;
  std::string current;  // names of revisions: the one that pods are being moved away from,
  std::string updated;  // and the one they are moved to
  json::Value current_template;
  json::Value updated_template;
  std::map<std::int64_t, kube::ObjectPtr> pods;  // by ordinal
  std::vector<Write> claims;                     // to make before the pods
  std::vector<Write> writes;
  Decision decision;
  WriteBudget budget{};  // of `claims` and `writes`
  /// A pod is to be made whose claims were there already. It may have been refused, so no claims
  /// are made for further pods until it exists.
  bool has_overdue_pod = false;

  std::int64_t start() const {
    return std::max<std::int64_t>(0, json::get_int(owner, "spec", "ordinals", "start").value_or(0));
  }
  /// Behind the last ordinal that is wanted.
  std::int64_t end() const;
  bool wants(std::int64_t ordinal) const { return ordinal >= start() && ordinal < end(); }
  /// One pod at a time, in order.
  bool ordered() const {
    return json::get_string(owner, "spec", "podManagementPolicy") != "Parallel";
  }
  /// Looks again when time alone will make it so.
  bool is_available(const json::Value& pod);
};

/// The ordinal in "web-2" for a set called "web"; -1 when the name is no such name.
std::int64_t ordinal_of(std::string_view set, std::string_view pod);

/// Makes the claims of a pod that are missing. False: the pod has to wait, because one
/// is being deleted or cannot be made in this decision.
bool make_claims(Plan& plan, std::int64_t ordinal);
/// Who owns the claims of a pod follows from spec.persistentVolumeClaimRetentionPolicy: whatever
/// they are to go with. False: the budget was spent before all were settled.
bool settle_claims(Plan& plan, std::int64_t ordinal, const json::Value& pod);
/// The pod for that place, with its claims as volumes.
json::Value pod_at(const Plan& plan, std::int64_t ordinal);

}  // namespace tripod::controllers::stateful
