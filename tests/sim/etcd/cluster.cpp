#include "tests/sim/etcd/cluster.h"

#include <cstdlib>
#include <format>

#include "firmware/etcd/join.h"

namespace tripod::etcd {
namespace {

std::string ip_of(std::size_t node) {
  return std::format("10.0.0.{}", node + 1);
}

}  // namespace

SimCluster::SimCluster(std::uint64_t seed, Setup setup)
    : simulation_(seed),
      fabric_(std::make_unique<sim::SimFabric>(simulation_, links_)),
      client_(std::make_unique<sim::SimBoard>(simulation_, *fabric_, "client", "10.0.0.99")),
      scope_(std::make_unique<Scope>(client_->queue())),
      change_(std::move(setup.change)),
      founders_(setup.size),
      nodes_(setup.size) {
  const bool shown = std::getenv("TRIPOD_TRACE") != nullptr;
  simulation_.set_trace_observer([this, shown](MonotonicTime when, std::string_view line) {
    if (line.contains("log moved to a new format")) ++logs_taken_over_;
    if (!shown) return;
    std::fprintf(stderr, "%10.3f %.*s\n",
                 std::chrono::duration<double>(when.time_since_epoch()).count(),
                 static_cast<int>(line.size()), line.data());
  });
  for (std::size_t node = 0; node < boards(); ++node) {
    make_board(node);
    if (setup.start) start(node);
  }
}

void SimCluster::make_board(std::size_t node) {
  nodes_[node].board = std::make_unique<sim::SimBoard>(simulation_, *fabric_,
                                                       std::format("node{}", node), ip_of(node));
}

std::size_t SimCluster::add_board() {
  nodes_.emplace_back();
  make_board(nodes_.size() - 1);
  return nodes_.size() - 1;
}

void SimCluster::replace_disk(std::size_t node) {
  CHECK(!running(node));
  sim::Disk& disk = board(node).disk();
  for (const std::string& path : disk.paths()) disk.remove(path);
}

std::string SimCluster::peer_url(std::size_t node) const {
  return std::format("https://{}:2380", ip_of(node));
}

SimCluster::~SimCluster() {
  scope_->cancel();
  for (std::size_t node = 0; node < nodes_.size(); ++node) {
    if (booting(node)) kill(node);
    if (running(node)) stop(node);
  }
  run_until([this] { return scope_->idle(); }, std::chrono::minutes(1));
  // Members that crashed hold on to it, and so do streams that nobody has accepted yet.
  test::leak(std::shared_ptr<void>(std::move(fabric_)));
}

Options SimCluster::options(std::size_t node) const {
  Options options;
  options.name = std::format("node{}", node);
  options.data_dir = "/data";
  options.initial_cluster_token = "sim";
  for (std::size_t other = 0; other < founders_; ++other) {
    if (other > 0) options.initial_cluster += ',';
    options.initial_cluster += std::format("node{}=https://{}:2380", other, ip_of(other));
  }
  if (!nodes_[node].initial_cluster.empty()) {
    options.initial_cluster = nodes_[node].initial_cluster;
    options.initial_cluster_state = "existing";
  }
  options.advertise_client_urls = {std::format("https://{}:2379", ip_of(node))};
  options.state_commit_interval = Milliseconds(500);
  options.state_flush_interval = Milliseconds(2000);
  options.state_commit_bytes = 16 * 1024;
  options.log_store = {.segment_bytes = 4 * 1024, .wal_pages = 200};
  options.compaction_slice_work_max = 8;  // many slices, for what may come between
  if (change_) change_(options);
  return options;
}

os::World SimCluster::world_of(Node& node) {
  const os::World board = node.board->world();
  return {board.executor, board.clock,       *node.network, board.storage, board.storage_lane,
          board.log_lane, board.crypto_lane, board.entropy, board.board,   board.log};
}

Result<> SimCluster::try_start(std::size_t index, const Change& change) {
  Options wanted = options(index);
  change(wanted);
  return begin(index, std::move(wanted), nullptr);
}

Result<> SimCluster::boot(std::size_t index, const Change& change) {
  Options wanted = options(index);
  change(wanted);
  Node& node = nodes_[index];
  node.network = std::make_shared<test::ProcessNetwork>(node.board->world().network);
  auto found = TRY(wait(find_cluster(world_of(node), wanted, {})));
  return begin(index, std::move(wanted), std::move(found));
}

void SimCluster::boot_and_heal(std::size_t index) {
  CHECK(!running(index) && !booting(index));
  Node& node = nodes_[index];
  node.metrics = std::make_unique<metrics::Registry>();
  node.network = std::make_shared<test::ProcessNetwork>(node.board->world().network);
  node.boot_error.clear();
  node.boot = std::make_unique<Scope>(node.board->queue());
  node.boot->spawn(heal_and_start(index));
}

Task<void> SimCluster::heal_and_start(std::size_t index) {
  Options wanted = options(index);
  const auto hooks = std::make_shared<HealingHooks>();
  wanted.healing.hooks = hooks;
  hooks->open_uncached = std::bind_front(&sim::Disk::open_uncached, &board(index).disk());
  hooks->report = [this](const Damage& damage) {
    if (damage.stage != Damage::Stage::healed) damage_reports_.push_back(damage);
  };
  auto member = co_await Member::heal_and_start(world_of(nodes_[index]), std::move(wanted), {},
                                                nodes_[index].metrics.get());
  Node& node = nodes_[index];
  if (!member) {
    node.boot_error = member.error().to_string();
    co_return;
  }
  node.member = std::move(*member);
  node.leadership = node.member->observe_leadership([this, index] { note_leader(index); });
}

Result<> SimCluster::begin(std::size_t index, Options wanted,
                           std::shared_ptr<const ClusterDescription> existing) {
  Node& node = nodes_[index];
  CHECK(!node.member);
  node.metrics = std::make_unique<metrics::Registry>();
  node.network = std::make_shared<test::ProcessNetwork>(node.board->world().network);
  auto member =
      TRY(Member::start(world_of(node), std::move(wanted), {}, *node.metrics, std::move(existing)));
  node.member = std::move(member);
  node.leadership = node.member->observe_leadership([this, index] { note_leader(index); });
  return {};
}

Result<> SimCluster::join(std::size_t index, std::size_t ask, Duration patience) {
  Node& node = nodes_[index];
  // Not linearizable: the second voter of two is what the majority waits for.
  auto list = wait(member(ask).member_list({.linearizable = false}, Credentials::board()));
  if (!list) return fail(ErrorCode::unavailable, list.error().message);
  node.initial_cluster.clear();
  for (const MemberInfo& member : list->members) {
    const bool own = member.peer_urls == std::vector{peer_url(index)};
    const std::string name = own ? std::format("node{}", index) : std::format("{:x}", member.id);
    if (!node.initial_cluster.empty()) node.initial_cluster += ',';
    node.initial_cluster += name + '=' + member.peer_urls.at(0);
  }
  node.network = std::make_shared<test::ProcessNetwork>(node.board->world().network);
  auto found = TRY(wait(find_cluster(world_of(node), options(index), {}, patience)));
  return begin(index, options(index), std::move(found));
}

/// At most one member leads a term (Raft's election safety).
void SimCluster::note_leader(std::size_t node) {
  if (!member(node).is_leader()) return;
  const auto [leader, fresh] = leaders_.emplace(member(node).term(), node);
  if (fresh || leader->second == node) return;
  violations_.push_back(
      std::format("node {} and node {} both lead term {}", leader->second, node, leader->first));
}

void SimCluster::start(std::size_t node) {
  auto started = try_start(node, [](Options&) {});
  CHECK(started.has_value(), started ? "" : started.error().to_string());
}

void SimCluster::bury(Node& node) {
  if (node.network) node.network->close_all();
  if (node.boot) test::leak(std::shared_ptr<void>(std::move(node.boot)));
  test::leak(std::shared_ptr<void>(std::move(node.leadership)));
  test::leak(std::move(node.network));
  test::leak(std::shared_ptr<void>(std::move(node.member)));
  test::leak(std::shared_ptr<void>(std::move(node.metrics)));
}

void SimCluster::crash(std::size_t index) {
  Node& node = nodes_[index];
  bury(node);
  node.board->power_off();
  node.board->power_on();
}

void SimCluster::kill(std::size_t index) {
  Node& node = nodes_[index];
  bury(node);
  node.board->restart_processes();
}

void SimCluster::stop(std::size_t index) {
  Node& node = nodes_[index];
  Scope stopping(client_->queue());
  stopping.spawn(node.member->stop());
  CHECK(run_until([&] { return stopping.idle(); }, std::chrono::minutes(1)));
  run_for(Milliseconds(1));  // who was waiting there takes the refusal
  node.leadership.reset();
  node.member.reset();
}

void SimCluster::isolate(std::size_t node) {
  for (std::size_t other = 0; other < nodes_.size(); ++other) {
    if (other == node) continue;
    links_.cut(ip_of(node), ip_of(other));
    links_.cut(ip_of(other), ip_of(node));
  }
}

void SimCluster::cut(std::size_t from, std::size_t to) {
  links_.cut(ip_of(from), ip_of(to));
}

void SimCluster::set_loss(double share) {
  sim::LinkQuality quality = links_.quality();
  quality.loss = quality.duplication = share;
  links_.set_quality(quality);
}

std::optional<std::size_t> SimCluster::find_leader() {
  std::optional<std::size_t> found;
  for (std::size_t node = 0; node < nodes_.size(); ++node) {
    if (!running(node) || !member(node).is_leader()) continue;
    if (!found || member(node).term() > member(*found).term()) found = node;
  }
  return found;
}

std::size_t SimCluster::leader() {
  CHECK(run_until([this] { return find_leader().has_value(); }, std::chrono::minutes(1)),
        "no leader");
  return *find_leader();
}

}  // namespace tripod::etcd
