#pragma once
// `tripod monitor`, the child of a supervisor that checks the cluster's health. It asks the boards
// as `tripod status` does, so it needs neither its own server nor a quorum. The problems go to the
// notifier and to the server's metric. management/monitor/monitor_process.h is the other side.

#include "firmware/management/host.h"
#include "platform/os/board.h"
#include "platform/os/host_services.h"

namespace tripod::operations {

/// Answers the supervisor's requests until it closes the stream.
Task<Result<>> run_monitor(os::World world, os::HostServices* services, management::Layout layout,
                           std::unique_ptr<os::Stream> supervisor);

}  // namespace tripod::operations
