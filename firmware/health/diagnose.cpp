#include "firmware/health/diagnose.h"

#include "firmware/health/rules/rules.h"
#include "firmware/health/volume_view.h"
#include "platform/base/check.h"

namespace tripod::health {

Problems diagnose(const ClusterFacts& facts, WallTime now) {
  Problems found;
  check_cluster(facts, found);
  check_external_etcd(facts, found);
  for (const BoardFacts& board : facts.boards) {
    check_server(facts, board, now, found);
    // A board that heals its etcd data is no member for a while.
    if (!board.answers() || (board.is_removed && !board.status.damage.has_open_incident()))
      continue;
    check_machine(facts, board, now, found);
    check_faults(board, found);
  }
  check_apps(facts, found);
  check_volumes(facts, found);
  check_certificates(facts, now, found);
  if (facts.is_managed) check_backups(facts, now, found);
  if (facts.is_managed) check_claims(facts, now, found);
  check_settings(facts, found);
  check_releases(facts, now, found);
  for (const Problem& problem : found) CHECK(!problem.remedies.empty());
  return found;
}

bool is_observable(const ClusterFacts& facts, const Check& check, const Subject& subject) {
  const BoardFacts* board = facts.find(subject.name);
  const bool has_leader = facts.leader_view() != nullptr;
  // Only the leader is sure that a board has left the cluster.
  if (!subject.name.empty() && board == nullptr && !has_leader) return false;
  switch (check.needs) {
    case Needs::nothing: return true;
    case Needs::board: return board == nullptr || board->answers();
    case Needs::ready_board: return board == nullptr || (board->is_ready() && board->status.server);
    case Needs::all_boards: return std::ranges::all_of(facts.boards, &BoardFacts::answers);
    case Needs::channel:
      return std::ranges::any_of(facts.boards, [](const BoardFacts& each) {
        const protocol::ReleaseReport& release = each.status.release;
        return each.is_ready() && !each.is_worker() &&
               (release.offered.channel.empty() || !release.checked.empty());
      });
    case Needs::leader: return has_leader;
    case Needs::nodes: return facts.nodes() != nullptr && !is_server_down(board);
    case Needs::claims:
      return facts.claims() != nullptr && (board == nullptr || !board->folders.directories.empty());
    case Needs::apps: return facts.apps() != nullptr;
    case Needs::settled_app: {
      if (facts.apps() == nullptr) return false;
      const protocol::TroubledApp* app = facts.apps()->find(subject.app);
      return app == nullptr || app->is_muted ||
             (app->is_lasting && app->lost_node.empty() && !facts.is_in_maintenance());
    }
    case Needs::volumes: return !reported_volumes(facts).is_null();
  }
  return false;
}

}  // namespace tripod::health
