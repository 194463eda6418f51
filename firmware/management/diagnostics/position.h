#pragma once
// GET /v1/position.

#include "firmware/node/config/config.h"
#include "firmware/protocol/data_position.h"
#include "platform/async/task.h"

namespace tripod::management {

/// Asks the running member, or else reads its files.
Task<Result<protocol::DataPosition>> read_data_position(os::World world, node::Config config);

}  // namespace tripod::management
