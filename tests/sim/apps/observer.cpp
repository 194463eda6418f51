#include "tests/sim/apps/observer.h"

#include <algorithm>

#include "platform/json/items.h"

namespace tripod::apps_sim {
namespace {

/// Shorter than the start of a container.
constexpr Duration sample_period = std::chrono::seconds(1);
/// Writes pause until DRBD notices that its peer is dead. That is no interruption.
constexpr Duration write_pause_max = std::chrono::seconds(60);

/// The containers that work, with their boards, by their workloads.
using Working = std::multimap<std::string, std::pair<const Board*, const Container*>>;

Working working_containers(Cluster& cluster) {
  const MonotonicTime now = cluster.simulation().now();
  Working working;
  for (Board* board : cluster.boards()) {
    if (!board->is_on()) continue;
    const auto is_blocked = [&](const Mount& mount) {
      return mount.is_replicated &&
             now - board->disk().device(mount.source).written_at > write_pause_max;
    };
    for (const auto& [uid, container] : board->kubelet().containers()) {
      if (std::ranges::none_of(container.mounts, is_blocked))
        working.emplace(container.app, std::pair(board, &container));
    }
  }
  const auto lacks_backend = [&working](const auto& each) {
    const std::string& backend = each.second.second->backend;
    return !backend.empty() && !working.contains(backend);
  };
  while (std::erase_if(working, lacks_backend) > 0) {
  }
  return working;
}

struct Endpoint {
  std::string app;
  std::string address;
  const Board* board = nullptr;  // null: a board holds the address while there is a quorum
  bool is_local = false;         // only a container of that board answers
};

std::vector<Endpoint> published_endpoints(Cluster& cluster, const Working& working) {
  std::vector<Endpoint> endpoints;
  for (const auto& [app, each] : working) {
    for (const std::int64_t port : each.second->host_ports)
      endpoints.push_back({app, std::format("{}:{}", each.first->name(), port), each.first, true});
  }
  const json::Value services =
      cluster.wait_for(cluster.api().list(kube::resources::services, std::string(app_namespace)))
          .value();
  for (const json::Value& service : json::items_of(services, "items")) {
    const std::string app(kube::name_of(service));
    if (!working.contains(app)) continue;
    const std::string_view type = json::get_string(service, "spec", "type");
    if (type == "LoadBalancer") {
      const auto addresses = json::items_of(service, "status", "loadBalancer", "ingress");
      CHECK(addresses.size() == 1);
      endpoints.push_back({app, std::format("{}:80", json::get_string(addresses[0], "ip"))});
    }
    if (type != "NodePort") continue;
    const auto port = json::get_int(json::items_of(service, "spec", "ports")[0], "nodePort");
    for (auto [each, end] = working.equal_range(app); each != end; ++each) {
      const Board* board = each->second.first;
      endpoints.push_back({app, std::format("{}:{}", board->name(), port.value()), board,
                           json::get_string(service, "spec", "externalTrafficPolicy") == "Local"});
    }
  }
  return endpoints;
}

bool answers(const Cluster& cluster, const Working& working, const Endpoint& endpoint) {
  if (endpoint.board == nullptr ? !cluster.has_quorum() : !endpoint.board->is_on()) return false;
  const auto [first, end] = working.equal_range(endpoint.app);
  return std::any_of(first, end, [&](const auto& each) {
    return !endpoint.is_local || each.second.first == endpoint.board;
  });
}

void sample(Availability& seen, bool serves) {
  seen.serves_after = serves;
  if (!serves) seen.was_interrupted = true;
}

}  // namespace

std::map<std::string, Observation> observe_failure(Cluster& cluster, Board& victim) {
  std::vector<std::pair<const Board*, Container>> containers_before;
  for (const Board* board : cluster.boards()) {
    for (const auto& [uid, container] : board->kubelet().containers())
      if (board->is_on()) containers_before.emplace_back(board, container);
  }
  std::map<std::string, Observation> seen;
  const Working before = working_containers(cluster);
  for (const auto& [app, container] : before) seen[app].served_before = true;
  const std::vector<Endpoint> endpoints = published_endpoints(cluster, before);
  for (const Endpoint& each : endpoints) seen[each.app].ports[each.address].served_before = true;

  cluster.cut_power(victim);
  for (Duration passed{}; passed < failover_time_max; passed += sample_period) {
    cluster.simulation().run_for(sample_period);
    const Working working = working_containers(cluster);
    for (auto& [app, observation] : seen) sample(observation, working.contains(app));
    for (const Endpoint& each : endpoints)
      sample(seen[each.app].ports[each.address], answers(cluster, working, each));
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
