#pragma once
// Keeps pods from starting, in any Kubernetes and without changing a workload. Loop thread only.
//
// The hold is a transfer pod with a required anti-affinity whose topology is the whole cluster. A
// scheduler also honours the anti-affinity of pods that already run, so the pods that it selects
// stay Pending. The pod ends by itself when the command dies.

#include "firmware/claims/objects/discovery.h"

namespace tripod::operations::exporting {

/// Its value identifies the folder for which a transfer pod works.
inline constexpr std::string_view folder_annotation = "tripod.dev/export-folder";

/// The interval between polls while applications are down.
inline constexpr Duration stopped_poll_interval = Milliseconds(250);

void add_hold(json::Value& manifest, const json::Array& selectors);

/// Deletes the pod, and makes the scheduler try the held pods again.
Task<Result<>> release_hold(const Context* context, kube::Client client, json::Value hold);

/// Removes the pods of earlier runs. Waits for those that still run for another folder.
Task<Result<>> remove_leftovers(const Context* context, kube::Client client, std::string folder_id);

}  // namespace tripod::operations::exporting
