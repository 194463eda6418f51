#pragma once
// When force-new-cluster acts: once. The setting often stays in a card's file, and acting again
// would split the cluster that has grown since. A file in the data directory records that it was
// used; a start without the setting deletes the file.

#include <optional>
#include <string_view>

#include "firmware/etcd/options.h"
#include "platform/async/task.h"
#include "platform/os/board.h"

namespace tripod::etcd {

/// Whether the setting is on and not used yet.
bool force_is_pending(const os::World& world, const Options& options);

/// Records that the setting was used, durably. `acted_at`: the last index of the log, if it acted.
Result<> mark_force_used(const os::World& world, const Options& options,
                         std::optional<std::uint64_t> acted_at = std::nullopt);

/// At each start at which the setting does not act: warns of a used one, or makes it usable again.
/// Returns what was recorded as `acted_at`.
Result<std::optional<std::uint64_t>> review_force(const os::World& world, const Options& options);

/// Uses a pending setting up, without acting, if a majority of the members still answers. This
/// also covers a setting on which an earlier release has acted.
/// A member with a damaged log is no part of a majority.
Task<Result<>> skip_force_with_quorum(os::World world, Options options, PeerTls tls,
                                      bool may_vote = true);

}  // namespace tripod::etcd
