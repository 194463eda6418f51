#include "firmware/operations/cluster/power_plan.h"

#include <algorithm>

#include "firmware/claims/volumes/volume.h"
#include "firmware/operations/provisioning/steps.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

Plan plan_power_off(const Cluster& cluster, const Board& board, bool is_lasting) {
  const std::string until =
      std::format("until {} is {}", board.label(), is_lasting ? "switched on again" : "back");
  Plan plan;
  plan.pauses.push_back({PauseKind::board, board.label(), is_lasting, board.label()});
  if (is_needed_for_api(cluster, board))
    plan.pauses.push_back({PauseKind::api, "", is_lasting, "the Kubernetes API, " + until});
  const Volumes volumes = parse_volumes(reported_volumes(cluster));
  const SoleCopies sole = sole_copies(volumes, cluster, board.name);
  for (const std::string& claim : sole.claims) {
    plan.pauses.push_back(
        {PauseKind::application, claim, is_lasting,
         std::format("the volume {}, which has no second copy, {}", claim, until)});
  }
  return plan;
}

}  // namespace

Result<std::vector<Board>> choose_boards_to_stop(const Cluster& cluster, const TextList& names,
                                                 bool all) {
  if (all != names.empty()) return refuse({.field = "BOARD"}, "expected either a board or all");
  std::vector<Board> boards;
  for (const std::string& name : names)
    boards.push_back(TRY(explain({.field = "BOARD"}, cluster.find(name))));
  for (const Board& board : cluster.boards) {
    if (all && board.answers()) boards.insert(board.leads() ? boards.end() : boards.begin(), board);
  }
  for (const Board& board : boards) {
    if (!board.status.shared_machine) continue;
    return refuse({.remedies = {remedy::advice("stop and start its process instead")}},
                  "{} shares its machine with other programs, so it does not reboot or power off",
                  board.label());
  }
  return boards;
}

bool is_needed_for_api(const Cluster& cluster, const Board& board) {
  if (!board.is_ready() || board.is_worker()) return false;
  const Board* other = cluster.ready_board(board.name);
  return other == nullptr || !protocol::serves_api(other->role) ||
         !cluster.check_spare_vote(board.name, {});
}

Result<Plan> plan_reboot(const Cluster& cluster, const std::vector<Board>& boards,
                         Overrides overrides) {
  Plan plan;
  std::vector<std::string> names;
  for (const Board& board : boards) {
    TRY(cluster.check_spare_vote(board.name, overrides));
    plan.add(plan_power_off(cluster, board, false));
    names.push_back(board.label());
  }
  plan.action = std::format("This reboots {}.", join(names, ", then "));
  return plan;
}

Result<Plan> plan_shutdown(const Cluster& cluster, const Board& board, Overrides overrides) {
  TRY(cluster.check_spare_vote(board.name, overrides));
  Plan plan = plan_power_off(cluster, board, true);
  plan.action = std::format(
      "This powers off {}. To start it again, unplug its power and plug it in.", board.label());
  return plan;
}

Plan plan_shutdown_of_all(const std::vector<Board>& boards) {
  Plan plan{.action =
                "This powers off all boards. To start one again, unplug its power and plug it in."};
  for (const Board& board : boards)
    plan.pauses.push_back({PauseKind::board, board.label(), true, board.label()});
  plan.pauses.push_back({PauseKind::api, "", true, "the Kubernetes API"});
  plan.pauses.push_back({PauseKind::application, "", true, "all applications"});
  return plan;
}

bool holds_its_name(const Cluster& cluster, const Board& board) {
  const auto holder = cluster.find(board.name);
  return holder && holder->host == board.host;
}

Result<Plan> plan_reset(const Cluster& cluster, const Board& board, Overrides overrides) {
  const bool votes = protocol::votes(board.role);
  const auto is_other_voter = [&](const Board& other) {
    return other.is_ready() && protocol::votes(other.role) && other.name != board.name;
  };
  const bool is_alone =
      !board.name.empty() && (cluster.ready_board(board.name) == nullptr ||
                              (votes && std::ranges::none_of(cluster.boards, is_other_voter)));
  if (is_alone && !votes && !overrides.may_skip_removal())
    return refuse({.override_flag = "force"}, "no other API server is ready to remove {}",
                  board.name);
  if (is_alone && votes && !overrides.may_lose_last_member())
    return refuse({.override_flag = "force"},
                  "no other board is ready, so {} may have the last copy of the cluster's data",
                  board.name);
  // Of two members, the one that stays is a quorum once the other is removed.
  const bool needs_spare_vote = holds_its_name(cluster, board) && cluster.members.size() != 2;
  if (holds_its_name(cluster, board)) TRY(cluster.check_member_remains(board.name, overrides));
  if (needs_spare_vote) TRY(cluster.check_spare_vote(board.name, overrides));

  Plan plan{.action =
                std::format("This removes {} from the cluster, and erases it.", describe(board))};
  plan.losses.push_back({.kind = LossKind::board_data,
                         .subject = board.label(),
                         .board = board.label(),
                         .text = std::format("the settings, keys and data of {}{}", board.label(),
                                             board.is_card() ? ", volumes included" : "")});
  plan.pauses.push_back({PauseKind::board, board.label(), true, board.label()});
  if (board.is_worker()) return plan;
  const bool ends_quorum =
      votes && (is_alone || (needs_spare_vote && !cluster.check_spare_vote(board.name, {})));
  if (ends_quorum) {
    plan.losses.push_back(
        {.kind = LossKind::cluster_state,
         .board = board.label(),
         .text = std::format("the cluster's state, if {} has its last or its newest copy",
                             board.label())});
  }
  if (ends_quorum || !cluster.check_member_remains(board.name, {}))
    plan.pauses.push_back({PauseKind::api, "", true, "the Kubernetes API"});
  return plan;
}

}  // namespace tripod::operations
