#pragma once
// status.nominatedNodeName of a pod that waits for its volumes or devices. It tells autoscalers,
// and the next leader, where the pod is going.

#include "firmware/kube/client/client.h"
#include "firmware/kube/client/objects.h"

namespace tripod::scheduler {

/// Best effort: the pod is bound without it, too.
Task<void> write_nominated_node(kube::Client* client, kube::ObjectPtr pod, std::string node);

}  // namespace tripod::scheduler
