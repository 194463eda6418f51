#pragma once
// An operation of the web console runs on a board, and may reboot that board. It is then run again,
// and finds here what it cannot learn from the boards. An operation of the command has an empty
// checkpoint, which saves nothing. Calls block.

#include "platform/json/json.h"
#include "platform/os/board.h"

namespace tripod::operations {

class Checkpoint {
 public:
  Checkpoint() = default;
  /// `own_run`: Status::run of the board that runs the operation.
  Checkpoint(os::World world, std::string file, std::string own_run);

  bool is_on_board() const { return world_.has_value(); }
  bool is_own_run(std::string_view run) const { return is_on_board() && run == own_run_; }
  /// What was saved before this process began; else null.
  json::Value recall(std::string_view key) const;
  Result<> save(std::string_view key, json::Value value);

  /// To be called before each step that may reboot a board.
  Result<> note_restart_of(std::string_view run);
  Result<> note_no_restart() { return note_restart_of(""); }
  bool has_requested_restart() const { return !json::get_string(recalled_, "restart").empty(); }
  /// Whether the operation itself has restarted its board, and not long ago.
  bool was_restart_planned() const;

 private:
  std::optional<os::World> world_;
  std::string file_;
  std::string own_run_;
  json::Value recalled_;
  json::Value saved_;
};

}  // namespace tripod::operations
