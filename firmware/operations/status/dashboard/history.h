#pragma once
// The past operations of all boards' consoles, from their management APIs. Loop thread only.

#include "firmware/admin/boards/inventory.h"

namespace tripod::operations {

inline constexpr std::string_view history_path = "/api/history";

/// `path`: /api/history for the list, newest first, or /api/history/BOARD/ID for one with its log.
Task<Result<json::Value>> load_history(Context* context, Cluster cluster, std::string path);

}  // namespace tripod::operations
