#pragma once
// The plans of `reboot`, `shutdown` and `board reset`. Pure.

#include "firmware/admin/boards/inventory.h"

namespace tripod::operations {

/// The boards of those names, or with `all` those that answer, the leader last.
Result<std::vector<Board>> choose_boards_to_stop(const Cluster& cluster, const TextList& names,
                                                 bool all);
/// Whether the API serves now, and would not while that board is off.
bool is_needed_for_api(const Cluster& cluster, const Board& board);

/// The boards go down one after another.
Result<Plan> plan_reboot(const Cluster& cluster, const std::vector<Board>& boards,
                         Overrides overrides);
Result<Plan> plan_shutdown(const Cluster& cluster, const Board& board, Overrides overrides);
Plan plan_shutdown_of_all(const std::vector<Board>& boards);

/// False for a blank board, and for a card that was replaced, which has the name of its successor.
bool holds_its_name(const Cluster& cluster, const Board& board);
/// Without the board's claims.
Result<Plan> plan_reset(const Cluster& cluster, const Board& board, Overrides overrides);

}  // namespace tripod::operations
