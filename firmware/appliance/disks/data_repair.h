#pragma once
// Mounts the file system with a board's data, and repairs it first if it is damaged. Calls block.

#include "platform/base/log.h"
#include "platform/boards/disk/block_devices.h"
#include "platform/os/storage.h"

namespace tripod::appliance {

Result<> mount_ext4(const boards::BlockDevice& device, const char* point);

/// Mounts it as the data folder. Returns whether e2fsck has repaired it. Errors that stay become a
/// fault of the board.
Result<bool> mount_and_repair(const boards::BlockDevice& device, bool may_repair,
                              os::Storage& storage, const Logger& log);

}  // namespace tripod::appliance
