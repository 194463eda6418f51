#include "firmware/health/facts.h"

#include "firmware/health/thresholds.h"

namespace tripod::health {
namespace {

template <typename RecordOf>
protocol::BackupRecord newest_record(const ClusterFacts& facts, WallTime now, RecordOf record_of) {
  const auto rank = [latest =
                         to_rfc3339(now + backup_lead_max)](const protocol::BackupRecord& record) {
    return std::tuple(!record.time.empty(), record.time <= latest, record.time);
  };
  protocol::BackupRecord last;
  for (const BoardFacts& board : facts.boards) {
    if (const auto made = record_of(board.status); made && rank(*made) > rank(last)) last = *made;
  }
  return last;
}

}  // namespace

const protocol::MemberReport* ClusterFacts::leader_view() const {
  const auto reached = [](const protocol::MemberReport& view) {
    return std::ranges::count(view.members, true, &protocol::PeerReport::connected);
  };
  const protocol::MemberReport* best = nullptr;
  for (const BoardFacts& board : boards) {
    if (board.leads()) return &*board.status.etcd;
    const auto& view = board.status.external_etcd;
    if (view && view->has_leader && (best == nullptr || reached(*view) > reached(*best)))
      best = &*view;
  }
  return has_foreign_etcd() ? best : nullptr;
}

const BoardFacts* ClusterFacts::leading_server() const {
  const BoardFacts* found = nullptr;
  for (const BoardFacts& board : boards) {
    if (board.leads() && protocol::has_api_server(board.role)) return &board;
    if (found == nullptr && board.is_ready() && board.status.external_etcd) found = &board;
  }
  return found;
}

const protocol::ClaimListing* ClusterFacts::claims() const {
  for (const BoardFacts& board : boards) {
    if (board.status.server && board.status.server->claims) return &*board.status.server->claims;
  }
  return nullptr;
}

const protocol::AppReport* ClusterFacts::apps() const {
  for (const BoardFacts& board : boards) {
    if (board.status.server && board.status.server->apps) return &*board.status.server->apps;
  }
  return nullptr;
}

protocol::BackupRecord ClusterFacts::last_backup(WallTime now) const {
  return newest_record(*this, now,
                       [](const protocol::Status& status) { return status.last_backup; });
}

protocol::BackupRecord ClusterFacts::last_scheduled_backup(WallTime now) const {
  const bool has_schedule = std::ranges::any_of(
      boards, [](const BoardFacts& board) { return board.status.backup_interval_s.has_value(); });
  protocol::BackupRecord last = last_backup(now);
  const auto has_both = [&](const BoardFacts& board) {
    const protocol::Status& status = board.status;
    return status.last_scheduled_backup && status.last_backup &&
           status.last_backup->target == last.target;
  };
  if (!has_schedule || std::ranges::none_of(boards, has_both)) return last;
  return newest_record(*this, now,
                       [](const protocol::Status& status) { return status.last_scheduled_backup; });
}

}  // namespace tripod::health
