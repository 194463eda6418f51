#pragma once
// The steps that `tripod config` shares with the preview of a change.

#include "firmware/admin/boards/inventory.h"
#include "firmware/admin/changes/changes.h"

namespace tripod::operations {

struct BoardSelection {
  std::optional<TextList> names;  // else all
  TextList settings = {};         // each SECTION.KEY, or its assignment; none: the whole file

  /// Whether a board of that role has one of the settings.
  bool concerns(BoardRole role) const;
  /// Whether this SECTION.KEY, or its assignment, is meant for a board that was selected.
  bool applies_to(const Board& board, std::string_view assignment) const;
};

/// Takes the boards out of `cluster` that do not answer, and returns those that are concerned. It
/// takes none if the selection has names, or if no member would be left.
std::vector<Board> take_absent_boards(Cluster& cluster, const BoardSelection& selection);
/// Says what it means to go on without them.
std::string describe_absent_boards(const std::vector<Board>& absent);
/// Changes that change nothing yet. Fails unless each board that is concerned answers.
Task<Result<std::vector<Change>>> draft_selected(Context* context, Cluster cluster,
                                                 BoardSelection selection);

}  // namespace tripod::operations
