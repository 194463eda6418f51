#pragma once
// The ext4 on a primary. Calls block. Those that read or write the device wait for as long as it is
// suspended; revoke_file_system() does not.

#include "platform/boards/replication/layout.h"
#include "platform/os/replicas.h"

namespace tripod::boards::replication {

bool is_mounted(const Layout& layout);
/// Fills in whether it is mounted, how full it is, and whether it has stopped.
void observe_file_system(const Layout& layout, os::ReplicaState& state);
std::uint64_t device_bytes(const Layout& layout);

/// `is_zeros`: the device has nothing else.
std::vector<std::string> format_command(const std::string& device, bool is_zeros);
/// Copies the folder `source` into it, if there is one, and compares the two.
Result<> format_file_system(const Layout& layout, const std::string& source);
Result<> mount_file_system(const Layout& layout);
/// Returns what it has changed, once a further check has found nothing.
Result<std::string> repair_file_system(const Layout& layout);
/// Also its bind mounts.
Result<> unmount_file_system(const Layout& layout);
Result<> grow_file_system(const Layout& layout);
/// After it, no user learns of a successful write: new calls fail, and whoever may be in one has
/// SIGKILL pending.
Result<> revoke_file_system(const Layout& layout);

}  // namespace tripod::boards::replication
