#pragma once
// Keeps pods from starting, in any Kubernetes and without changing a workload. Loop thread only.
//
// The hold is a transfer pod with a required anti-affinity whose topology is the whole cluster. A
// scheduler also honours the anti-affinity of pods that already run, so the pods that it selects
// stay Pending. The pod ends by itself when the command dies.

#include "firmware/claims/objects/object_api.h"

namespace tripod::operations::exporting {

/// Its value identifies the folder for which a transfer pod works.
inline constexpr std::string_view folder_annotation = "tripod.dev/export-folder";

void add_hold(json::Value& manifest, const json::Array& selectors);

/// Deletes the pod, and makes the scheduler try the held pods again.
Task<Result<>> release_hold(const Context* context, objects::ObjectApi* api, json::Value hold);

/// Removes the pods of earlier runs. Waits for those that still run for another folder.
Task<Result<>> remove_leftovers(const Context* context, objects::ObjectApi* api,
                                std::string folder_id);

Task<Result<std::vector<json::Value>>> list_pods(objects::ObjectApi* api, std::string name_space);
/// Succeeds also if it is gone, or if a precondition fails. `options` are DeleteOptions.
Task<Result<>> delete_pod(objects::ObjectApi* api, json::Value pod, json::Value options = nullptr);
/// The interval between polls while applications are down.
Task<Result<>> short_pause(const Context& context);

}  // namespace tripod::operations::exporting
