#pragma once
// The commands for a claim's change from local-path to replicated. They check, ask and watch. The
// claim's board does the work, also without them (firmware/storage/api/README.md).

#include "firmware/admin/boards/inventory.h"
#include "firmware/protocol/requests/class_change.h"

namespace tripod::operations {

Command volume_replicate(Context* context, protocol::ReplicateVolume request);
Command volume_remove_old(Context* context, protocol::RemoveOldVolume request);

Remedy remove_old_data_remedy(const std::string& claim);
/// The unfinished changes and the old data, under the keys "classChanges" and "oldData".
Task<Result<json::Value>> list_class_changes(Context* context, Cluster cluster);
/// Adds them to the output of `tripod volume list`.
Task<Result<>> add_class_changes(Context* context, const Cluster* cluster, Output* output);
/// Fails while that claim, or the claim of that volume, changes its class.
Task<Result<>> check_no_class_change(Context* context, const Cluster* cluster, std::string claim);

}  // namespace tripod::operations
