#pragma once
// A server that is ready may still be useless. So before a change on trial is kept, the board has
// to show that it can do what it could before the change.

#include "firmware/admin/changes/changes.h"

namespace tripod::operations {

struct Abilities {
  bool takes_writes = false;
  /// How many objects it had no key for. Only measured if the change touches the keys.
  std::optional<std::int64_t> unreadable_objects = {};
};

/// None unless the change is on trial, and the board's API server is ready and stays.
Task<Abilities> measure_abilities(Context* context, const Change* change);
/// Fails with `unavailable` if another try may succeed.
Task<Result<>> check_abilities(Context* context, Board board, Abilities before);

}  // namespace tripod::operations
