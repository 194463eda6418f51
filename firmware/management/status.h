#pragma once
// Collects the answer to GET /v1/status. Loop thread only; files are read on the storage lane.

#include "firmware/management/host.h"
#include "platform/json/json.h"
#include "platform/os/board.h"

namespace tripod::management {

Task<Status> read_status(os::World world, Layout layout, HostFacts facts);

}  // namespace tripod::management
