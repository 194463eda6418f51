#pragma once
// Reads from a cluster what the checks of upgrade notes need.

#include "firmware/admin/boards/inventory.h"
#include "firmware/operations/updates/notes/findings.h"

namespace tripod::operations {

/// Leaves out the notes that were checked and concern nothing. It does not retry: what does not
/// answer makes its notes unchecked.
Task<std::vector<NoteFinding>> check_upgrade_notes(Context* context, const Cluster* cluster,
                                                   std::vector<UpgradeNote> notes);

}  // namespace tripod::operations
