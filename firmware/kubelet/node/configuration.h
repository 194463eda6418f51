#pragma once
// The node's settings as a KubeletConfiguration, for /configz. Pure.

#include "firmware/kubelet/options.h"
#include "platform/json/json.h"
#include "platform/os/pod_ground.h"

namespace tripod::kubelet {

/// It has only the fields that stand for something on this node.
json::Value kubelet_configuration(const Options& options, const os::MachineFacts& machine);

}  // namespace tripod::kubelet
