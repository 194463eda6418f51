#pragma once
// An application's id, "namespace/Kind/name". Pure.

#include <format>

#include "firmware/kube/client/resource.h"
#include "firmware/kube/object.h"

namespace tripod::health {

/// In the namespace of `object`.
inline std::string app_id(const json::Value& object, std::string_view kind, std::string_view name) {
  return std::format("{}/{}/{}", kube::namespace_of(object), kind, name);
}

/// The pod of a CronJob gets the id of its Job.
inline std::string app_of_pod(const json::Value& pod) {
  const auto owner = kube::controller_of(pod);
  if (!owner || owner->kind == kube::resources::nodes.kind)
    return app_id(pod, kube::resources::pods.kind, kube::name_of(pod));
  // A Deployment appends this label's value to the names of its ReplicaSets.
  const std::string suffix = std::format("-{}", kube::label(pod, "pod-template-hash"));
  if (owner->kind == kube::resources::replica_sets.kind && suffix.size() > 1 &&
      owner->name.ends_with(suffix))
    return app_id(pod, kube::resources::deployments.kind,
                  owner->name.substr(0, owner->name.size() - suffix.size()));
  return app_id(pod, owner->kind, owner->name);
}

}  // namespace tripod::health
