#include "tests/sim/apps/board.h"

#include "tests/sim/apps/cluster.h"

namespace tripod::apps_sim {

Board::Board(Cluster& cluster, BoardSpec spec)
    : cluster_(cluster),
      spec_(std::move(spec)),
      hardware_(cluster.simulation(), cluster.fabric(), spec_.name, spec_.name),
      api_(cluster.connect("system:tripod", "system:masters"), world_.clock, {}),
      nodes_(api_, world_.entropy, Logger(world_.log, "nodes"), kube::resources::nodes, {}),
      disk_(world_, cluster.simulation().random(), spec_.volume_room_bytes),
      kubelet_(spec_,
               {.api = api_,
                .random = cluster.simulation().random(),
                .storage = storage_,
                .any_board_has = std::bind_front(&Cluster::any_board_has, &cluster)},
               world_),
      fencing_(fencing_options(), api_, nodes_.store(), Logger(world_.log, "fencing"), metrics_) {}

fencing::Agent::Options Board::fencing_options() {
  fencing::Agent::Options options{.node = spec_.name, .enabled = spec_.has_fencing};
  if (spec_.role == Role::member) options.has_quorum = [this] { return cluster_.has_quorum(); };
  options.pings = [this](std::string_view node) {
    return cluster_.board(node).is_on() ? fencing::Pings::answered : fencing::Pings::silent;
  };
  options.kill_replaced_pods = []() -> Task<Result<>> { fatal("a running board was fenced"); };
  return options;
}

void Board::start() {
  if (spec_.role == Role::witness) return;
  if (spec_.role == Role::member) start_member_roles();
  scope_.spawn(nodes_.run());
  scope_.spawn(kubelet_.run());
  scope_.spawn(fencing_.run());
}

void Board::start_member_roles() {
  storage::Membership membership{.history = 1};
  for (const Board* board : cluster_.boards())
    if (board->role() != Role::worker) membership.boards.insert(board->name());
  storage_.emplace(storage::Options{.board = spec_.name},
                   storage::Agent::Dependencies{.etcd = cluster_.etcd(),
                                                .api = api_,
                                                .nodes = nodes_,
                                                .replicas = disk_,
                                                .metrics = metrics_,
                                                .membership = [membership] { return membership; },
                                                .pods = kubelet_.hooks()},
                   world_);
  controllers::Config config;
  config.load_balancer_pool = {std::string(address_pool)};
  controllers_.emplace(cluster_.connect("system:kube-controller-manager", "system:authenticated"),
                       world_, config, nullptr);
  scheduler_.emplace(cluster_.connect("system:kube-scheduler", "system:authenticated"), world_,
                     scheduler::Config(), nullptr);
  scope_.spawn(storage_->run());
  scope_.spawn(controllers_->run());
  scope_.spawn(scheduler_->run());
}

void Board::cut_power() {
  is_on_ = false;
  hardware_.power_off();
  hardware_.queue().set_paused(true);  // what the shared servers still send never runs
}

}  // namespace tripod::apps_sim
