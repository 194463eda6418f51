#pragma once
// A listener on a Unix socket. Loop thread only.

#include "platform/linux/loop.h"
#include "platform/os/network.h"

namespace tripod::boards {

/// Replaces what is at `path`. Only its last component is limited in length.
Result<std::unique_ptr<os::Listener>> listen_unix(linux_os::Loop& loop, const std::string& path,
                                                  os::Network::Accept accept);

}  // namespace tripod::boards
