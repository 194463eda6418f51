#pragma once
// `tripod import`: creates the objects and the claims' files of an export in this cluster.

#include "firmware/admin/context.h"
#include "firmware/protocol/requests/import.h"

namespace tripod::operations {

Command import_cluster(Context* context, protocol::Import request);

}  // namespace tripod::operations
