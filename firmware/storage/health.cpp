#include "firmware/storage/health.h"

#include <format>

#include "platform/base/text.h"

namespace tripod::storage {
namespace {

constexpr int nearly_full_percent = 90;

std::string replica_problem(const Record& record, const Boards& boards) {
  const Presence replica = presence_of(boards, record.replica.board);
  if (replica == Presence::up)
    return std::format("the copy on {} is not current yet", record.replica.board);
  if (replica == Presence::down) return std::format("{} is down", record.replica.board);
  return std::format("no second board has a copy yet; it needs room for {} MiB",
                     record.size_bytes >> 20);
}

std::optional<Warning> resize_warning(const Record& record, const os::ReplicaState& local) {
  const bool is_half_done = local.primary && local.device_bytes < record.size_bytes;
  const std::uint64_t mib = std::max(record.requested_bytes, record.size_bytes) >> 20;
  if (!record.replica_current && (is_half_done || record.requested_bytes > record.size_bytes)) {
    return Warning{"VolumeResizePending",
                   std::format("it grows to {} MiB once two copies are current", mib),
                   "start the board of its second copy, and wait for the resync"};
  }
  if (!is_half_done || !local.verifying) return std::nullopt;
  return Warning{"VolumeResizePending",
                 std::format("it grows to {} MiB once the comparison of its copies has ended", mib),
                 "wait for that"};
}

}  // namespace

Health health_of(const Record& record, const Boards& boards, std::string_view history) {
  std::vector<std::string> up;
  std::vector<std::string> down;
  for (const auto& [copy, is_current] :
       {std::pair(&record.primary, !record.primary_lost && !record.primary_waits()),
        std::pair(&record.replica, record.replica_current),
        std::pair(&record.previous, record.previous_session > 0)}) {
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
  if (count > 0 && record.damaged)
    return {"Damaged", "its file system has errors that need a repair", count};
  if (count == 2 && record.replica_current) return {"Healthy", "", count};
  if (count == 0 && record.primary_waits())
    return {"Unavailable",
            std::format("waiting for {}, which may have newer writes than {}",
                        join(record.awaited_boards(), " and "), record.primary.board)};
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

std::vector<Warning> warnings_of(const Record& record, const Boards& boards, std::string_view self,
                                 const os::ReplicaState& local, const Activity& activity) {
  std::vector<Warning> warnings;
  if (record.phase != Phase::ready) return warnings;
  if (activity.repairs) {
    warnings.push_back({"VolumeRepairRunning", "its file system is being repaired",
                        std::format("wait; the report is then in the log of {}", self)});
  }
  if (!activity.growth_error.empty() && record.requested_bytes > record.size_bytes) {
    warnings.push_back(
        {"VolumeResizeFailed",
         std::format("it cannot grow to {} MiB on {}: {}", record.requested_bytes >> 20, self,
                     activity.growth_error),
         std::format("lower the claim's storage request, or free space on {}", self)});
  }
  if (local.used_percent >= nearly_full_percent) {
    const bool is_full = local.used_percent >= 100;
    warnings.push_back({is_full ? "VolumeFull" : "VolumeNearlyFull",
                        is_full ? "it is full" : "it is nearly full",
                        "delete files, or raise the claim's storage request"});
  }
  for (const auto& [copy, path] : local.kept) {
    warnings.push_back(
        {"VolumeCopyKept",
         std::format("the copy on {} {}, and is kept as {}", self,
                     path.contains(".newer.") ? "may have writes that the volume lacks"
                                              : "differed from the primary",
                     path),
         std::format("check the application's data; then: tripod disk remove {} {}", self, path)});
  }
  const bool primary_is_up = presence_of(boards, record.primary.board) == Presence::up;
  if (self != (primary_is_up ? record.primary : record.replica).board) return warnings;
  if (record.differing_bytes > 0) {
    warnings.push_back({"VolumeCopiesDiffered",
                        std::format("the last comparison found {} KiB that differed between its "
                                    "copies; the primary's data stay in use",
                                    record.differing_bytes >> 10),
                        "check the application's data and both disks"});
  }
  if (auto resize = resize_warning(record, local)) warnings.push_back(std::move(*resize));
  return warnings;
}

}  // namespace tripod::storage
