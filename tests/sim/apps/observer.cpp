#include "tests/sim/apps/observer.h"

#include <algorithm>

namespace tripod::apps_sim {
namespace {

/// Shorter than the start of a container.
constexpr Duration sample_period = std::chrono::seconds(1);
/// Writes pause until DRBD notices that its peer is dead. That is no interruption.
constexpr Duration write_pause_max = std::chrono::seconds(60);

std::set<std::string> serving_apps(Cluster& cluster) {
  const MonotonicTime now = cluster.simulation().now();
  std::set<std::string> apps;
  for (Board* board : cluster.boards()) {
    if (!board->is_on()) continue;
    const auto is_blocked = [&](const Mount& mount) {
      return mount.is_replicated &&
             now - board->disk().device(mount.source).written_at > write_pause_max;
    };
    for (const auto& [uid, container] : board->kubelet().containers())
      if (std::ranges::none_of(container.mounts, is_blocked)) apps.insert(container.app);
  }
  return apps;
}

}  // namespace

std::map<std::string, Observation> observe_failure(Cluster& cluster, Board& victim) {
  std::vector<std::pair<const Board*, Container>> containers_before;
  for (const Board* board : cluster.boards()) {
    for (const auto& [uid, container] : board->kubelet().containers())
      if (board->is_on()) containers_before.emplace_back(board, container);
  }
  std::map<std::string, Observation> seen;
  for (const std::string& app : serving_apps(cluster)) seen[app].served_before = true;

  cluster.cut_power(victim);
  for (Duration passed{}; passed < failover_time_max; passed += sample_period) {
    cluster.simulation().run_for(sample_period);
    const std::set<std::string> serving = serving_apps(cluster);
    for (auto& [app, observation] : seen) {
      observation.serves_after = serving.contains(app);
      if (!observation.serves_after) observation.was_interrupted = true;
    }
  }

  for (const auto& [board, container] : containers_before) {
    for (const Mount& mount : container.mounts) {
      const bool is_left =
          mount.is_replicated ? cluster.has_all_writes(mount.source) : board->is_on();
      if (mount.holds_data && !is_left) seen[container.app].has_lost_data = true;
    }
  }
  return seen;
}

}  // namespace tripod::apps_sim
