#pragma once
// The controller manager or the scheduler as a process of its own. It reaches an API server by its
// kubeconfig, and answers health checks on its secure port. Loop thread only.

#include "firmware/node/components/component_config.h"
#include "platform/async/sync.h"
#include "platform/os/board.h"

namespace tripod::node {

/// Fails if it cannot start. After `stop`, it releases its lease and returns.
Task<Result<>> run_elected_component(os::World world, const ComponentConfig* component,
                                     async::Signal* stop);

}  // namespace tripod::node
