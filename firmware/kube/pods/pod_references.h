#pragma once
// The API objects that a pod names. Pure.

#include <string>
#include <string_view>
#include <vector>

#include "platform/json/json.h"

namespace tripod::kube {

/// One object that a pod names; it lies in the pod's namespace.
struct PodReference {
  std::string_view resource;  // "secrets", "configmaps", "persistentvolumeclaims", "resourceclaims"
  std::string name;
};

/// All objects that volumes, variables, image pulls and device claims of the pod name. Repetitions
/// are possible.
std::vector<PodReference> references_of(const json::Value& pod);

/// The first kind of API object that the pod refers to, in Kubernetes' words: "secrets",
/// "csidrivers (via CSI volumes)". Empty when there is none.
std::string_view first_api_reference(const json::Value& pod);

}  // namespace tripod::kube
