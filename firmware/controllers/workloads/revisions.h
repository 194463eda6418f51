#pragma once
// ControllerRevisions: the templates that a StatefulSet or DaemonSet has had, by which it rolls
// forward and back. Pure.

#include <set>
#include <string>
#include <vector>

#include "firmware/controllers/workloads/pods.h"

namespace tripod::controllers {

struct Revisions {
  std::vector<kube::ObjectPtr> all;  // of the owner, oldest first
  /// The one with the owner's template. Null while `writes` make it, or make it the newest: look
  /// again then.
  kube::ObjectPtr latest;
  std::vector<Write> writes;
  /// There is no latest one, and the owner's selector would not match it (unselected.h).
  bool is_unselected = false;
};

/// The revisions that `owner` controls or may adopt. Only those that pods can be made from keep
/// their `data`: the ones with the owner's template, and the two that the status names.
std::vector<kube::ObjectPtr> revision_candidates(const kube::Store& revisions,
                                                 const kube::Resource& resource,
                                                 const json::Value& owner);

/// `owned` are the revisions that the owner controls.
Revisions sort_revisions(const kube::Resource& resource, const json::Value& owner,
                         std::vector<kube::ObjectPtr> owned, const NameTaken& taken);

/// What pods of that revision have in their label controller-revision-hash: a DaemonSet's the hash,
/// a StatefulSet's the whole name.
std::string_view pod_label_of(const json::Value& revision);
inline constexpr std::string_view revision_label = "controller-revision-hash";

/// The PodTemplateSpec that it keeps.
json::Value template_of(const json::Value& revision);

/// Removes the oldest beyond spec.revisionHistoryLimit; not those in `live`, which some pod has.
void remove_old_revisions(const json::Value& owner, const Revisions& revisions,
                          const std::set<std::string_view>& live, Decision& decision);

}  // namespace tripod::controllers
