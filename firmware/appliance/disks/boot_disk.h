#pragma once
// The disk that the board started from: its first partition and the running slot. Calls block.

#include <functional>

#include "platform/boards/disk/block_devices.h"

namespace tripod::appliance {

/// Waits for the partition TRIPOD-BOOT and mounts it, read-only. Fails when two disks have one.
Result<boards::BlockDevice> mount_boot_partition();

/// Mounts system.img of the slot that the running kernel is from.
Result<> mount_system();

/// Mounts a boot slot read-only at `point`.
Result<> mount_slot(int partition, const std::string& point);

/// Runs `change` while the first partition is writable.
Result<> change_boot_partition(const std::function<Result<>()>& change);

/// For a board that has mounted none: runs `change` on each first partition that there is.
Result<> change_every_boot_partition(const std::function<Result<>()>& change);

}  // namespace tripod::appliance
