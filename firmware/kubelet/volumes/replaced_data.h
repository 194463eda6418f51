#pragma once
// Deletes the data that restores have replaced. Loop thread only.

#include "firmware/kubelet/commons.h"
#include "firmware/kubelet/volumes/node_disks.h"

namespace tripod::kubelet {

NodeDisks disks_of(const Commons& commons);

Task<Result<>> release_replaced_data(Commons* commons, protocol::ReplacedData data);
/// Deletes the oldest ones on the disk of that size. False, and it deletes none, if all of them
/// would not free `lacking_bytes`.
Task<bool> free_replaced_data(Commons* commons, std::uint64_t disk_bytes,
                              std::int64_t lacking_bytes);
/// For `bytes` more of a replicated volume. Unused images go first.
Task<bool> make_room_for_copy(Commons* commons, std::uint64_t bytes, bool is_needed);

}  // namespace tripod::kubelet
