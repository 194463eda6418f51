#pragma once
// Host paths on a machine whose root file system is memory. The first component of a path that the
// root lacks becomes a bind mount of an entry in a store on the disk: /mnt/data lies in STORE/mnt,
// and /var/lib/app in STORE/var%2Flib%2Fapp. Calls block.

#include <string>

namespace tripod::boards {

bool is_root_in_memory();

/// Undoes the mounts of os::PodGround::persist_host_path(), so that the disk can be unmounted.
void unmount_host_paths(const std::string& store);

}  // namespace tripod::boards
