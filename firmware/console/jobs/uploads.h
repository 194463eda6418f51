#pragma once
// Files that the page sends for its next job. They share the disk with etcd and the volumes, so
// they leave a part of it free. Loop thread only.

#include "firmware/console/local_board.h"

namespace tripod::console {

/// How much more the console may put on the board's disk.
std::uint64_t room_on_disk(const LocalBoard& board);
Result<> check_room(const LocalBoard& board, std::uint64_t bytes);
/// Returns its id. A file that is not complete is removed.
Task<Result<std::string>> receive_upload(const LocalBoard* board, http::Exchange* exchange);
void remove_uploads(const LocalBoard& board);

}  // namespace tripod::console
