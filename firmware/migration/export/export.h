#pragma once
// `tripod export`: saves any Kubernetes cluster into a folder, through its API alone.

#include "firmware/admin/context.h"
#include "firmware/protocol/requests/export.h"

namespace tripod::operations {

Command export_cluster(Context* context, protocol::Export request);

}  // namespace tripod::operations
