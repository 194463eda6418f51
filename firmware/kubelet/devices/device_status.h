#pragma once
// The health of a pod's devices in its status. Loop thread only.

#include "firmware/kubelet/commons.h"

namespace tripod::kubelet {

bool has_devices(const Commons& commons, const json::Value& pod);
/// Adds allocatedResourcesStatus to the containers in `status`.
void add_device_health(const Commons& commons, const json::Value& pod, json::Value& status);

}  // namespace tripod::kubelet
