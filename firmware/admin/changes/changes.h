#pragma once
// Changes of a board's settings, files and etcd data (firmware/management/changes).

#include "firmware/admin/boards/board.h"

namespace tripod::operations {

struct Change {
  Board board;
  Profile base;  // what the board had when `next` was made
  Profile next;
  std::string data = "keep";  // or wipe, restore
  bool on_trial = false;
  bool is_move = false;  // the command has chosen the board's new address
  bool reboots = false;  // as predict_change() has said; only for plans
};

/// One that changes nothing yet.
Task<Result<Change>> draft_change(Context* context, Board board);
/// Has the board validate it. False: the board has that profile already.
Task<Result<bool>> check_change(Context* context, Change change);

struct ChangeEffect {
  bool is_needed = false;
  bool reboots = false;
};
/// The same, with what the board would do.
Task<Result<ChangeEffect>> predict_change(Context* context, Change change);

/// Starts all at once, and returns the boards once each has kept its change. A trial is kept only
/// if the board can still do what it could before (trial_checks.h).
Task<Result<std::vector<Board>>> apply_changes(Context* context, std::vector<Change> changes);

/// After a restart of the board that runs the operation, which has `address` now: does for that
/// board what apply_changes() had left to do.
Task<Result<>> finish_own_change(Context* context, std::string address);
/// After such a restart: the boards that were changed together with it. They have only a host.
std::vector<Board> boards_of_own_change(const Context& context);

}  // namespace tripod::operations
