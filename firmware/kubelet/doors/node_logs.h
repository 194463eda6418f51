#pragma once
// GET /logs/...: the files below the node's /var/log, as `kubectl get --raw
// /api/v1/nodes/NODE/proxy/logs/` shows them. Links do not lead out of that folder.

#include "firmware/kubelet/commons.h"
#include "platform/http/message.h"

namespace tripod::kubelet {

Task<void> serve_node_logs(Commons* commons, http::Exchange* exchange);

}  // namespace tripod::kubelet
