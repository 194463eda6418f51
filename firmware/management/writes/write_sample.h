#pragma once
// Reads how much each disk, the server, the pods and their logs have written so far. Calls block.

#include "firmware/management/host.h"
#include "firmware/management/writes/write_history.h"
#include "platform/os/storage.h"

namespace tripod::management {

/// `server_pid` is 0 while the server does not run.
std::vector<WriteCounter> sample_writes(os::Storage& storage, const Layout& layout, int server_pid);

}  // namespace tripod::management
