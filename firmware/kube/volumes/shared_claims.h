#pragma once
// ReadWriteOnce lets all pods of one node mount a volume, and the volumes of tripod's own classes
// bring their pods to one node. So a rolling update runs two programs on the same files. Pure.

#include <string>
#include <vector>

#include "platform/json/json.h"

namespace tripod::kube {

/// A container of the pod, or of the pod template, has the volume without readOnly.
bool writes_to_volume(const json::Value& pod, std::string_view volume);

/// The claims that an old and a new pod of the Deployment write to at once during an update.
std::vector<std::string> claims_shared_in_updates(const json::Value& deployment);

/// For such a claim, with the remedy. Empty if its pods are not brought to one node.
std::string shared_claim_warning(const json::Value& deployment, const json::Value& claim,
                                 const json::Value& storage_class);

}  // namespace tripod::kube
