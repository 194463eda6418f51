#pragma once
// The ext4 on a primary. Calls block, and all but is_mounted() and revoke_file_system() wait for as
// long as the device is suspended.

#include "platform/boards/replication/layout.h"

namespace tripod::boards::replication {

bool is_mounted(const Layout& layout);
std::uint64_t device_bytes(const Layout& layout);

/// Gives the calling process mounts of its own.
Result<> format_file_system(const Layout& layout, const std::string& source);
Result<> mount_file_system(const Layout& layout);
Result<> unmount_file_system(const Layout& layout);
Result<> grow_file_system(const Layout& layout);
/// After it, no user learns of a successful write: new calls fail, and whoever may be in one has
/// SIGKILL pending.
Result<> revoke_file_system(const Layout& layout);

}  // namespace tripod::boards::replication
