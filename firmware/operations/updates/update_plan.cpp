#include "firmware/operations/updates/update_plan.h"

#include <algorithm>

namespace tripod::operations {

Result<> check_spare_votes(Overrides overrides, const Cluster& cluster,
                           const std::vector<os::Address>& servers) {
  const auto is_updated = [&](const std::string& host) {
    return std::ranges::contains(servers, host, &os::Address::ip);
  };
  for (const Member& member : cluster.members) {
    // With fewer than three members, every update interrupts the API.
    if (member.learner || member.connected || is_updated(member.address) ||
        cluster.members.size() < 3)
      continue;
    for (const Board& board : cluster.boards) {
      if (is_updated(board.host)) TRY(cluster.check_spare_vote(board.name, overrides));
    }
  }
  return {};
}

Plan plan_update(const Cluster& cluster, const TextList& boards) {
  Plan plan{.action = "This updates the cards that run another release, one after another."};
  for (const std::string& name : boards)
    plan.pauses.push_back(
        {.kind = PauseKind::board, .subject = name, .text = name + ", while it reboots"});
  const auto voters = std::ranges::count(cluster.members, false, &Member::learner);
  const auto is_needed = [&](const Member& member) {
    return !member.learner && std::ranges::contains(boards, member.name) &&
           (voters < 3 || !cluster.check_spare_vote(member.name, {}));
  };
  const auto serves = [](const Board& board) {
    return board.is_ready() && protocol::serves_api(board.role);
  };
  const bool stops_last_server =
      std::ranges::count_if(cluster.boards, serves) == 1 &&
      std::ranges::contains(boards, std::ranges::find_if(cluster.boards, serves)->name);
  if (stops_last_server || std::ranges::any_of(cluster.members, is_needed))
    plan.pauses.push_back(
        {.kind = PauseKind::api,
         .text = "the Kubernetes API, because the cluster has no board to spare"});
  return plan;
}

}  // namespace tripod::operations
