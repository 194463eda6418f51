#pragma once
// Host paths on a machine whose root file system is memory. The first component of a path that the
// root lacks becomes a bind mount of an entry in a store on the disk: /mnt/data lies in STORE/mnt,
// and /var/lib/app in STORE/var%2Flib%2Fapp. Calls block.
//
// The path of a persistent volume gets a second call of persist_host_path(), with the kind
// "volume". That moves an empty folder of the root into the store, and returns false if the path
// is still in memory, as it is below /run and /tmp.

#include <string>

namespace tripod::boards {

bool is_root_in_memory();

/// Undoes the mounts of os::PodGround::persist_host_path(), so that the disk can be unmounted.
void unmount_host_paths(const std::string& store);

}  // namespace tripod::boards
