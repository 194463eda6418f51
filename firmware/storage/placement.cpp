#include "firmware/storage/placement.h"

#include <algorithm>

namespace tripod::storage {

std::vector<std::string> replica_candidates(const Context& context, const Record& record) {
  const std::string name_space = record.claim.substr(0, record.claim.find('/') + 1);
  const auto shared_count = [&](const std::string& board) {
    return std::ranges::count_if(context.records.entries(), [&](const auto& entry) {
      const std::optional<Record>& other = entry.second.record;
      return other && other->claim.starts_with(name_space) &&
             other->copy_of(record.primary.board) && other->copy_of(board);
    });
  };
  std::vector<std::string> boards;
  for (const auto& [board, presence] : context.boards)
    if (presence == Presence::up && board != record.primary.board) boards.push_back(board);
  std::ranges::sort(boards, {}, [&](const std::string& board) {
    return std::tuple(-shared_count(board), board < record.primary.board, board);
  });
  return boards;
}

}  // namespace tripod::storage
