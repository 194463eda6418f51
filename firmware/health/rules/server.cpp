// Whether a board answers, and whether its server runs.

#include "firmware/health/rules/rules.h"
#include "firmware/protocol/requests/backups.h"
#include "platform/base/text.h"

namespace tripod::health {
namespace {

constexpr std::chrono::seconds restart_shown_for = std::chrono::days(1);

void check_absent(const ClusterFacts& facts, const BoardFacts& board, Problems& found) {
  const std::string& name = board.name;
  const bool is_blank = board.absence == Absence::blank;
  Problem gone =
      with_cause({CheckId::board_gone,
                  {name},
                  "does not answer",
                  {remedy::advice(is_blank ? "its settings are gone" : "check power and cable")}},
                 board.error);
  if (facts.has_quorum) gone.remedies.push_back(remedy::replace_board(name).after("if it is lost"));
  switch (board.absence) {
    case Absence::silent:
    case Absence::blank: return found.push_back(std::move(gone));
    case Absence::only_etcd:
      gone.id = CheckId::facts_missing;
      gone.remedies.push_back(remedy::advice("if it runs, a firewall may block its port 6445"));
      if (facts.is_managed) found.push_back(std::move(gone));
      return;
    case Absence::refuses:
      return found.push_back({CheckId::facts_missing,
                              {name},
                              "it runs, but refuses to give its status",
                              {remedy::update().after("if it runs an older release"),
                               remedy::renew_certificates().after("else")},
                              Severity::error,
                              board.error});
    case Absence::stranded_worker:
      return found.push_back({CheckId::worker_stranded,
                              {name},
                              "this worker has not come to the cluster since a restore",
                              {remedy::replace_board(name)}});
    case Absence::original_worker:
      return found.push_back({CheckId::worker_stranded,
                              {name},
                              "it is a worker of the original, and this cluster is a copy",
                              {remedy::remove_board(name)}});
  }
}

/// A restart is no news after a day, or if it was part of healing, which has its own problem.
bool is_restart_news(const protocol::Status& status, WallTime now) {
  if (!status.server) return true;
  const std::chrono::seconds uptime(status.server->uptime_s);
  if (uptime.count() < 0 || uptime >= restart_shown_for) return false;
  const protocol::DamageIncident* healed = status.damage.last_healed();
  return healed == nullptr || parse_rfc3339(healed->healed_time).value_or(WallTime()) <
                                  now - uptime - std::chrono::seconds(10);
}

/// A restore gives the boards a new cluster id.
bool has_other_id_than_leader(const ClusterFacts& facts, const BoardFacts& board) {
  const std::string& id = board.status.cluster_id;
  return !board.is_worker() && !id.empty() &&
         std::ranges::any_of(facts.boards, [&](const BoardFacts& other) {
           return other.leads() && !other.status.cluster_id.empty() &&
                  other.status.cluster_id != id;
         });
}

/// Whether the leader misses a member of this name, at an address that the board lacks.
bool may_be_replaced(const ClusterFacts& facts, const BoardFacts& board) {
  const auto leader = std::ranges::find_if(facts.boards, &BoardFacts::leads);
  if (leader == facts.boards.end()) return false;
  const std::vector<protocol::PeerReport>& members = leader->status.etcd->members;
  const auto member = std::ranges::find(members, board.name, &protocol::PeerReport::name);
  if (member == members.end() || member->connected) return false;
  const auto is_in_url = [&](std::string_view prefix) {
    const std::string_view ip = prefix.substr(0, prefix.find('/'));
    return member->peer_url.contains(ip.contains(':') ? std::format("[{}]", ip)
                                                      : std::format("/{}:", ip));
  };
  return !is_in_url(board.address) &&
         std::ranges::none_of(board.status.network.addresses, is_in_url);
}

/// Only the first cause is reported.
std::optional<Problem> server_problem(const ClusterFacts& facts, const BoardFacts& board,
                                      WallTime now) {
  const std::string& name = board.name;
  const protocol::Status& status = board.status;
  const std::string& ended = status.last_end;
  if (!status.settings_problem.empty())
    return with_cause({CheckId::settings_invalid,
                       {name},
                       "its server cannot start until its settings are corrected",
                       {remedy::edit_settings(name)}},
                      status.settings_problem);
  if (!status.problem.empty())
    return with_cause({CheckId::board_cannot_start,
                       {name},
                       "its server lacks something that it needs",
                       {remedy::show_log(name)}},
                      status.problem);
  if (status.damage.has_open_incident() && !board.is_ready()) return std::nullopt;  // DamageOpen
  if (board.is_removed && std::ranges::count(facts.boards, name, &BoardFacts::name) > 1) {
    // The name means its successor.
    return Problem{
        CheckId::board_removed,
        {name},
        std::format("the board at {} was replaced by another of its name", board.address),
        {remedy::advice("switch it off"),
         remedy::reset_board(board.address).after("or to erase it")}};
  }
  if (board.is_removed) {
    return with_cause(
        {CheckId::board_removed,
         {name},
         std::format("it is no {} of the cluster", board.is_worker() ? "worker" : "member"),
         {remedy::replace_board(name), remedy::reset_board(name).after("or to erase it")}},
        ended.empty() ? "" : "the server ended: " + ended);
  }
  if (!board.is_ready() && has_other_id_than_leader(facts, board)) {
    return Problem{
        CheckId::server_down,
        {name},
        "a restore is unfinished, so it has other data than the boards that serve",
        {remedy::with_placeholder(protocol::Restore{.source = "FILE"}, "finish the restore"),
         remedy::replace_board(name).after("or, to keep what the cluster has now")}};
  }
  if (!board.is_ready() && (facts.has_quorum || facts.voters.size() == 1 || !ended.empty())) {
    const bool is_lost = status.last_exit == protocol::ExitReason::data_lost;
    const std::string waits_for = status.detail.empty() ? "starting" : status.detail;
    Problem down = with_cause({is_lost ? CheckId::data_damaged : CheckId::server_down,
                               {name},
                               ended.empty() ? "not ready" : "the server ended",
                               {is_lost ? remedy::replace_board(name) : remedy::show_log(name)}},
                              ended.empty() ? waits_for : ended);
    if (!is_lost && !ended.empty() && may_be_replaced(facts, board))
      down.remedies.push_back(
          remedy::replace_board(name).after("if a board that had replaced it is lost"));
    return down;
  }
  if (ended.empty() || !is_restart_news(status, now)) return std::nullopt;
  return with_cause({CheckId::server_restarted,
                     {name},
                     "the server was restarted after it had ended",
                     {remedy::show_log(name)}},
                    ended);
}

void check_gaps(const BoardFacts& board, Problems& found) {
  const protocol::Status& status = board.status;
  if (!status.alerts) {
    return found.push_back(
        {CheckId::facts_missing,
         {board.name},
         "it runs an older release, which reports too little for some checks",
         {board.is_card() ? remedy::update() : remedy::advice("install this release's package")}});
  }
  std::vector<std::string> gaps =
      status.server ? status.server->gaps : std::vector<std::string>{"its server gives no report"};
  if (status.disk.total_bytes == 0) gaps.emplace_back("its free space is unknown");
  if (status.etcd && status.etcd->volumes.is_string())
    gaps.emplace_back("its volumes cannot be listed");
  if (!gaps.empty())
    found.push_back({CheckId::facts_missing,
                     {board.name},
                     join(gaps, "; "),
                     {remedy::show_log(board.name).after("if this lasts")}});
}

}  // namespace

void check_server(const ClusterFacts& facts, const BoardFacts& board, WallTime now,
                  Problems& found) {
  if (!board.answers()) return check_absent(facts, board, found);
  const std::string& name = board.name;
  const protocol::Status& status = board.status;
  if (auto problem = server_problem(facts, board, now)) found.push_back(std::move(*problem));
  if (board.is_ready()) check_gaps(board, found);
  if (!board.detour.empty()) {
    found.push_back(
        {CheckId::address_unreachable,
         {name},
         std::format("cannot be reached at {}, only at {}", board.address, board.detour),
         {remedy::move_cluster().after("if the network has changed")}});
  }
  if (status.change != protocol::ChangePhase::none) {
    found.push_back({CheckId::change_unfinished,
                     {name},
                     "a change of its settings is under way",
                     {remedy::advice("wait until it is kept or rolled back")}});
  }
  if (status.recovering) {
    found.push_back({CheckId::recovery_unfinished,
                     {name},
                     "a recovery is not finished",
                     {remedy::recover().after("start blank boards, then")}});
  }
  if (status.server && status.server->unreadable && status.server->unreadable->count > 0) {
    const protocol::UnreadableObjects& objects = *status.server->unreadable;
    found.push_back(with_cause(
        {CheckId::keys_missing,
         {name},
         std::format("its keys do not decrypt {} object(s)", objects.count),
         {remedy::choose_setting("apiserver.encryption-provider-config", "@FILE",
                                 "upload the encryption keys")
              .after("add the old key again, from a backup or the board's replaced keys")}},
        "the first is " + objects.first));
  }
}

}  // namespace tripod::health
