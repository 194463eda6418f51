#pragma once
// `tripod export --check`: gives a cluster or its manifests to firmware/migration, and prints the
// report. It writes neither to the cluster nor to a file.

#include "firmware/admin/context.h"
#include "firmware/protocol/requests/export.h"

namespace tripod::operations::exporting {

Command check_source_cluster(Context* context, protocol::Export request);
Result<Output> check_manifest_paths(os::Storage& storage, const TextList& paths);

}  // namespace tripod::operations::exporting
