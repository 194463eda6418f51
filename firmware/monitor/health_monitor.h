#pragma once
// The health checks that a supervisor runs. It asks the boards as `tripod status` does, so it needs
// neither its own server nor a quorum. The problems go to the notifier and to the server's metric.

#include "firmware/management/agent.h"
#include "platform/linux/machine.h"

namespace tripod::operations {

/// Until its scope is cancelled. It does nothing on a worker or a blank board.
Task<void> monitor_health(management::Agent* agent, linux_os::Machine* machine);

}  // namespace tripod::operations
