#pragma once
// What place() and preempt() are given, read from caches. The scheduler and the predictions of
// firmware/apps share it. The results borrow from the arguments.

#include "firmware/scheduler/place.h"
#include "firmware/scheduler/plugins/volumes.h"

namespace tripod::scheduler {

/// For a pod's spec.schedulerName; null if another scheduler has it. Without `profiles`, there is
/// the default one.
const Profile* find_profile(const std::vector<ProfilePtr>& profiles, std::string_view name);
NamespaceLabels labels_in(const kube::Store& namespaces);
std::vector<Budget> budgets_in(const kube::Store& disruption_budgets);
/// Without devices and nominations.
Around around_of(const Volumes& stores, const PodInfo& pod, NamespaceLabels namespaces);

}  // namespace tripod::scheduler
