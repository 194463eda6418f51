#pragma once
// Which data of claims are lost with a board, or with a folder on it. Pure.

#include "firmware/admin/plan.h"
#include "firmware/health/inventory.h"

namespace tripod::operations {

struct StoredData {
  std::string claim = {};  // empty for a folder that no claim uses
  std::string path = {};   // empty for a copy of a replicated volume
  std::string last_good_backup = {};
  std::optional<std::uint64_t> bytes = {};
};

struct BoardData {
  std::string board = {};
  std::vector<StoredData> stored = {};
  std::string claims_error = {};   // why the API has not listed the claims
  std::string folders_error = {};  // why the board has not listed its folders
};

/// The data that no other board has.
BoardData data_only_on(const health::Inventory& inventory, const std::string& board);
/// The folders that lie below the absolute path `removed`, or contain it.
BoardData data_below(const health::Inventory& inventory, const std::string& board,
                     const std::string& removed);
/// What pods call `path`, which is relative to a board's data directory.
std::string absolute_path(const std::string& data_dir, const std::string& path);

Plan plan_losses(const BoardData& data);

}  // namespace tripod::operations
