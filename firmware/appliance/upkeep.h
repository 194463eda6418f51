#pragma once
// What process 1 does for the hardware while the board runs. Each runs until its scope is
// cancelled. Loop thread only.

#include "platform/async/task.h"
#include "platform/boards/net/network_setup.h"
#include "platform/linux/machine.h"

namespace tripod::appliance {

/// Bounces a link whose transmitter has stalled, and calls `reboot` if that does not help.
Task<void> heal_stalled_links(os::World world, boards::NetworkSetup* network, Logger log,
                              std::function<void(std::string_view why)> reboot);

/// Trims the data disk once in `interval`, counted across reboots.
Task<void> trim_periodically(linux_os::Machine* machine, Duration interval, Logger log);

}  // namespace tripod::appliance
