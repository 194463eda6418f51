#pragma once
// Container edits of the Container Device Interface
// (github.com/cncf-tags/container-device-interface, SPEC.md): a JSON object with the lists "env",
// "deviceNodes", "mounts", "hooks" and "additionalGids". Here it may also have "cdiDevices", names
// such as "vendor.example/class=name".

#include "firmware/kubelet/options.h"
#include "platform/json/json.h"
#include "platform/os/pod_ground.h"

namespace tripod::kubelet {

/// Appends each list of `more`, which may be null. Pure.
void merge_edits(json::Value& edits, const json::Value* more);

/// On the lane: adds the edits of "cdiDevices" from the specs in `cdi_spec_dirs`, of which later
/// ones take precedence, and completes the device nodes from those of the host.
Result<> resolve_edits(os::PodGround& ground, const Options& options, json::Value& edits);

/// Adds all but "env" of resolved edits to config.json. Pure.
void apply_edits(const json::Value& edits, json::Value& bundle);

}  // namespace tripod::kubelet
