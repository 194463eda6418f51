#include "firmware/storage/health.h"

#include <format>

#include "platform/base/text.h"

namespace tripod::storage {
namespace {

std::string replica_problem(const Record& record, const Boards& boards) {
  const Presence replica = presence_of(boards, record.replica.board);
  if (replica == Presence::up)
    return std::format("the copy on {} is catching up", record.replica.board);
  if (replica == Presence::down) return std::format("{} is down", record.replica.board);
  return std::format("waiting for a second board with room for {} MiB", record.size_bytes >> 20);
}

}  // namespace

Health health_of(const Record& record, const Boards& boards, std::string_view history) {
  std::vector<std::string> up;
  std::vector<std::string> down;
  for (const auto& [copy, is_current] : {std::pair(&record.primary, !record.primary_lost),
                                         std::pair(&record.replica, record.replica_current)}) {
    const Presence presence = presence_of(boards, copy->board);
    if (is_current && presence != Presence::removed)
      (presence == Presence::up ? up : down).push_back(copy->board);
  }
  const int count = static_cast<int>(up.size());
  if (record.history != history)
    return {"Recovering", "etcd was restored; waiting for all boards to compare their copies",
            count};
  if (record.phase == Phase::deleting) return {"Deleting", "", count};
  if (record.phase != Phase::ready) return {"Creating", "", count};
  if (count == 2) return {"Healthy", "", count};
  if (count == 0 && down.empty()) return {"Lost", "no board has a current copy"};
  if (count == 0)
    return {"Unavailable",
            std::format("waiting for {}, the only current copy", join(down, " or "))};
  if (up.front() != record.primary.board)
    return {"Degraded", std::format("the copy on {} is not available", record.primary.board),
            count};
  return {record.volume_uid.empty() ? "Creating" : "Degraded", replica_problem(record, boards),
          count};
}

}  // namespace tripod::storage
