#pragma once
// What an operation may write to a board, by the rule of kube/volumes/disk_room.h. The data that
// earlier restores have replaced count as room, because they give way. Pure.

#include "firmware/admin/boards/board.h"
#include "firmware/admin/plan.h"

namespace tripod::operations {

/// `path` is that of a claim's folder, if the board has listed its folders. Negative if the disk is
/// fuller than it should be.
std::int64_t room_for_files(const Board& board, std::string_view path = {});
/// For replicated volumes, which also leave room for images.
std::int64_t room_for_copies(const Board& board);
/// The same, if no replaced data may give way.
std::int64_t free_room_for_copies(const Board& board);
/// For a plan that puts several things on one board.
void take_room(Board& board, std::int64_t bytes);

/// The replaced data that the board deletes to get room for `bytes` of files.
Plan plan_giving_way(const Board& board, std::int64_t bytes, std::string_view path = {});
/// The same for a copy of a replicated volume.
Plan plan_giving_way_to_copy(const Board& board, std::int64_t bytes);

}  // namespace tripod::operations
