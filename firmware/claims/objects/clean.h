#pragma once
// Takes from a saved object what its old cluster has assigned, so that it can be created. Pure.

#include "firmware/claims/objects/plan.h"

namespace tripod::operations::objects {

inline constexpr std::string_view selected_node_annotation = "volume.kubernetes.io/selected-node";

/// Also without its owner references, and without what a deletion has added.
json::Value without_server_fields(json::Value object);
/// Sets `object`, `status` and `notes` from `saved` and `kind`. A claim loses its volume. A Job
/// that has finished is suspended, so that it does not run before it has its status.
void clean_object(PlannedObject& planned);
bool is_finished_job(const json::Value& object);
/// The managedFields of a finished object. With them, the next server-side apply has no conflicts.
json::Array final_managers(const json::Value& saved, const json::Value& existing);

}  // namespace tripod::operations::objects
