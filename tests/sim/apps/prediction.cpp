#include "tests/sim/apps/prediction.h"

#include "firmware/apps/assess.h"
#include "platform/json/items.h"

namespace tripod::apps_sim {
namespace {

health::ClusterFacts gather_facts(const Cluster& cluster) {
  health::ClusterFacts facts{.has_quorum = cluster.has_quorum()};
  protocol::MemberReport report{.has_leader = true, .leads = true, .virtual_ip = "10.0.0.10/24"};
  for (const Board* board : cluster.boards()) {
    if (board->role() == Role::worker) continue;
    facts.voters.push_back(board->role());
    report.members.push_back({.name = board->name(), .started = true, .connected = board->is_on()});
  }
  for (const Board* board : cluster.boards()) {
    facts.boards.push_back({.name = board->name(), .role = board->role()});
    if (!board->is_on()) continue;
    protocol::Status& status = facts.boards.back().status;
    status.state = protocol::ServerState::ready;
    if (board->storage() == nullptr) continue;
    // As over the network: json::get_int() reads only the signed numbers that parsing gives.
    const json::Value listed =
        json::parse(json::serialize(board->storage()->list().value())).value();
    report.volumes = *json::find(listed, "volumes");
    status.etcd = report;
    report.leads = false;
  }
  return facts;
}

}  // namespace

std::vector<apps::App> predict(Cluster& cluster) {
  apps::Snapshot snapshot;
  for (const kube::Resource& resource : apps::listed_resources()) {
    const auto list = cluster.wait_for(cluster.api().list(resource, {}));
    CHECK(list.has_value(), list.error().message);
    for (const json::Value& object : json::items_of(*list, "items")) snapshot.add(resource, object);
  }
  snapshot.facts = gather_facts(cluster);
  snapshot.now = cluster.api().clock().wall_now();
  for (Board* board : cluster.boards())
    snapshot.spare_bytes[board->name()] = static_cast<std::int64_t>(board->disk().room_bytes());
  return apps::assess(snapshot);
}

}  // namespace tripod::apps_sim
