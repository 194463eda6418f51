#pragma once
// Mounts what holds the board's data: the card's data partition, or the disk of [board] data-disk.
// The card records a disk that it has moved to, and from then on starts with no other. Calls block.

#include "firmware/appliance/boot/boot.h"
#include "platform/boards/disk/block_devices.h"

namespace tripod::appliance {

/// Whether a server has run with `folder` as its data directory. Fails if that cannot be told.
Result<bool> has_server_data(os::Storage& storage, const std::string& folder);

/// Also carries out the files factory-reset and format-data-disk of the partition `boot`. Sets
/// `booted.data`; the error is a text for people.
Result<> mount_data(Booted& booted, const boards::BlockDevice& boot, os::Storage& storage,
                    const Logger& log);

}  // namespace tripod::appliance
