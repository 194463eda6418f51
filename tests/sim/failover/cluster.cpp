#include "tests/sim/failover/cluster.h"

#include <algorithm>
#include <cstdlib>
#include <format>
#include <print>

#include "firmware/kube/volumes/replicated_volumes.h"

namespace tripod::storage::sim {
namespace {

using NodePhase = kube::fencing::Phase;

constexpr Duration tick_period = Milliseconds(250);
constexpr Duration node_grace_period = std::chrono::seconds(50);
constexpr Duration toleration = std::chrono::seconds(300);
/// What a board has decided in another one's absence may take so long to happen.
constexpr Duration absence_memory = std::chrono::seconds(60);
constexpr std::string_view claim_type = "persistentvolumeclaims";
constexpr std::string_view claim_key = "default/data";

json::Value parse_object(const std::string& text) {
  return json::parse(text).value();
}

}  // namespace

Board::Board(tripod::sim::Simulation& simulation, tripod::sim::SimFabric& fabric,
             std::size_t number)
    : index(number),
      name(1, static_cast<char>('a' + number)),
      hardware(simulation, fabric, name, std::format("10.0.0.{}", number + 1)),
      kernel(name, simulation.random()),
      renewed_at(simulation.now()) {}

Cluster::Cluster(std::uint64_t seed, Settings settings) : settings_(settings), simulation_(seed) {
  if (std::getenv("TRIPOD_TRACE") != nullptr) {
    simulation_.set_trace_observer([began = simulation_.now()](auto when, std::string_view line) {
      std::println("{:8.2f} {}", std::chrono::duration<double>(when - began).count(), line);
    });
  }
  etcd_.on_commit = [this] { on_commit(); };
  for (std::size_t index = 0; index < 3; ++index) {
    boards_.push_back(new Board(simulation_, fabric_, index));
    boards_.back()->kernel.bug = settings_.bug;
  }
  create_objects();
  heal();
  place_pod(boards_[0]);
  tick();
}

void Cluster::create_objects() {
  for (const Board* board : boards_) {
    api_.put("nodes", parse_object(std::format(
                          R"({{"metadata":{{"name":"{0}"}},"status":{{
        "addresses":[{{"type":"InternalIP","address":"{0}"}}],
        "conditions":[{{"type":"Ready","status":"True"}}]}}}})",
                          board->name)));
  }
  api_.put("storageclasses", parse_object(R"({"metadata":{"name":"replicated"},
      "volumeBindingMode":"Immediate","reclaimPolicy":"Delete"})"));
  json::Value& claim =
      api_.put(claim_type, parse_object(std::format(
                               R"({{"metadata":{{"name":"data","namespace":"default",
      "annotations":{{"volume.kubernetes.io/storage-provisioner":"{}"}}}},
      "spec":{{"storageClassName":"replicated","accessModes":["ReadWriteOnce"],
      "resources":{{"requests":{{"storage":"{}"}}}}}}}})",
                               kube::replicated::driver, first_size_bytes)));
  json::set(claim, {"metadata", "uid"}, json::Value("claim"));
}

void Cluster::run(Duration duration) {
  run_until([] { return false; }, duration);
}

bool Cluster::run_until(const std::function<bool()>& done, Duration limit) {
  const MonotonicTime deadline = simulation_.now() + limit;
  while (!done()) {
    if (simulation_.now() >= deadline || !checker_.violation().empty()) return false;
    simulation_.run_for(tick_period);
  }
  return true;
}

Board* Cluster::find(std::string_view name) {
  const auto found = std::ranges::find(boards_, name, &Board::name);
  return found == boards_.end() ? nullptr : *found;
}

bool Cluster::are_linked(const Board& one, const Board& other) const {
  return one.runs() && other.runs() && one.reaches[other.index] && other.reaches[one.index];
}

bool Cluster::has_quorum(const Board& board) const {
  return board.server != nullptr && std::ranges::any_of(boards_, [&](const Board* other) {
           return other != &board && other->server != nullptr && are_linked(board, *other);
         });
}

bool Cluster::anybody_has_quorum() const {
  return has_quorum(*boards_[0]) || has_quorum(*boards_[1]);
}

NodePhase Cluster::phase_of(const Board& board) const {
  return kube::fencing::phase_of(*api_.find("nodes", board.name));
}

bool Cluster::is_unreachable(const Board& board) const {
  return simulation_.now() - board.renewed_at > node_grace_period ||
         phase_of(board) == NodePhase::fenced;
}

std::shared_ptr<File> Cluster::file_of(const Copy& copy) {
  const Board* holder = find(copy.board);
  if (holder == nullptr || !holder->kernel.card.files.contains(copy.id)) return nullptr;
  return holder->kernel.card.files.at(copy.id);
}

std::string Cluster::state() const {
  for (const Board* board : boards_) {
    if (has_quorum(*board))
      return std::string(json::get_string(board->server->describe_volume(), "state"));
  }
  return {};
}

Duration Cluster::draw_delay(Duration usual_max, Duration stalled_max) {
  return random().between(usual_max / 10,
                          stalls && random().chance(0.08) ? stalled_max : usual_max);
}

void Cluster::start_server(Board& board) {
  if (board.server != nullptr || !board.runs() || board.kernel.disk_is_dead) return;
  board.server = new Server(
      {.options = {.board = board.name,
                   .rebuild_delay = settings_.rebuild_delay,
                   .verify_interval = settings_.verify_interval},
       .hardware = board.hardware,
       .kernel = board.kernel,
       .etcd = etcd_,
       .api = api_,
       .pod = pod_,
       .folder_in_use = folder_in_use,
       .connectivity = {[this, &board] { return has_quorum(board); },
                        [this] { return anybody_has_quorum(); },
                        [this] { return draw_delay(Milliseconds(50), std::chrono::seconds(10)); }},
       .hooks = {[this] { return draw_delay(Milliseconds(200), std::chrono::seconds(5)); },
                 [this, &board](const os::ReplicaJob& job) { on_job(board, job); },
                 &file_system_damaged},
       .pings = [this, &board](std::string_view name) { return are_linked(board, *find(name)); }});
  board.server->set_clock_rate(board.clock_rate);
}

void Cluster::kill_server(Board& board) {
  if (board.server != nullptr) std::exchange(board.server, nullptr)->kill();
}

void Cluster::cut_power(Board& board) {
  kill_server(board);
  if (board.powered) board.hardware.power_off();
  board.powered = board.frozen = false;
  board.kernel.cut_power();
}

void Cluster::power_on(Board& board) {
  board.hardware.power_on();
  board.powered = true;
  start_server(board);
}

void Cluster::set_frozen(Board& board, bool frozen) {
  board.frozen = frozen && board.powered;
  if (board.server != nullptr) board.server->set_frozen(frozen);
}

void Cluster::set_clock_rate(Board& board, double rate) {
  board.clock_rate = rate;
  if (board.server != nullptr) board.server->set_clock_rate(rate);
}

void Cluster::lose_card(Board& board) {
  cut_power(board);
  board.hardware.power_on();
  std::ignore = board.hardware.world().storage.remove_file("/volume/record.json");
  board.hardware.power_off();
  checker_.on_card_lost(board.kernel);
  board.kernel.card = {};
  ++lost_cards;
}

void Cluster::heal() {
  for (Board* board : boards_) {
    if (board->kernel.disk_is_dead) cut_power(*board);
    board->kernel.drops_disk = false;
    for (const auto& [id, file] : board->kernel.card.files) file->unreadable.reset();
    board->reaches.fill(true);
    set_frozen(*board, false);
    set_clock_rate(*board, 1);
    power_on(*board);
  }
}

void Cluster::place_pod(const Board* board) {
  pod_ = board == nullptr ? Pod() : Pod{std::format("pod-{}", ++last_number_), board->name};
  note(std::format("the pod is on \"{}\"", pod_.board));
}

void Cluster::request_size(std::uint64_t bytes) {
  api_.modify(claim_type, claim_key, [bytes](json::Value& claim) {
    json::set(claim, {"spec", "resources", "requests", "storage"},
              json::Value(std::to_string(bytes)));
  });
}

void Cluster::tick() {
  const bool has_controllers = anybody_has_quorum();
  for (Board* board : boards_) {
    step_kernel(*board);
    const Kernel::Device& device = board->kernel.device;
    if (!has_quorum(*board) || is_unreachable(*board) || device.dropped || device.queueing)
      board->impaired_at = simulation_.now();
    if (!has_controllers || has_quorum(*board)) board->renewed_at = simulation_.now();
    if (has_controllers) step_node(*board);
    if (board->server == nullptr) continue;
    board->server->notify();
    if (board->server->has_shut_down()) cut_power(*board);
  }
  if (has_controllers && !is_bound_) bind_claim();
  if (has_controllers) step_pod();
  simulation_.at(simulation_.now() + tick_period, [this] { tick(); });
}

void Cluster::step_kernel(Board& board) {
  Kernel& kernel = board.kernel;
  if (!board.runs() || !kernel.device.state.active) return;
  Board* peer = find(kernel.device.peer);
  Mirror mirror(kernel, peer != nullptr && are_linked(board, *peer) ? &peer->kernel : nullptr);
  mirror.step_link();
  const os::ReplicaState& state = kernel.device.state;
  std::optional<PendingWrite> next;
  // The pod leaves the last block alone.
  if (pod_writes && !kernel.device.pod.empty() && state.mounted && !state.file_system_stopped)
    next = PendingWrite{random().below(block_count - 1), ++last_number_};
  if (const auto write = mirror.step_write(next)) checker_.on_acknowledged(kernel, *write);
  for (Board* each : boards_) {
    if (each->kernel.disk_is_dead && each->kernel.device.dropped) kill_server(*each);
  }
}

void Cluster::step_node(Board& board) {
  const std::string_view ready = is_unreachable(board) ? "Unknown" : "True";
  const bool has_returned = phase_of(board) == NodePhase::returned;
  if (!has_returned && kube::condition_status(*api_.find("nodes", board.name), "Ready") == ready)
    return;
  api_.modify("nodes", board.name, [&](json::Value& node) {
    json::set(json::ensure_array(node, {"status", "conditions"})[0], {"status"},
              json::Value(ready));
    if (has_returned) kube::set_annotation(node, kube::fencing::phase_annotation, "released");
  });
}

/// The controllers and the scheduler.
void Cluster::step_pod() {
  const Board* host = find(pod_.board);
  if (host == nullptr) return;
  const bool fails_over = phase_of(*host) == NodePhase::fenced ||
                          simulation_.now() - host->renewed_at > node_grace_period + toleration;
  if (!fails_over && !pod_.evicted) return;
  const Board* any = boards_[random().below(3)];
  std::vector<const Board*> choices{find(record_.primary.board), find(record_.replica.board), any};
  if (stalls && random().chance(0.2)) choices = {any};
  for (const Board* choice : choices) {
    if (choice == nullptr || is_unreachable(*choice) ||
        kube::fencing::is_isolated(phase_of(*choice)))
      continue;
    if (fails_over) ++failovers;
    return place_pod(choice);
  }
}

void Cluster::bind_claim() {
  if (api_.find("persistentvolumes", volume_name) == nullptr) return;
  is_bound_ = true;
  api_.modify(claim_type, claim_key, [](json::Value& claim) {
    json::set(claim, {"spec", "volumeName"}, json::Value(volume_name));
    json::set(claim, {"status", "phase"}, json::Value("Bound"));
  });
}

void Cluster::on_commit() {
  const auto stored = etcd_.keys.find(std::format("/tripod/volumes/{}", volume_name));
  const std::string text = stored == etcd_.keys.end() ? "" : stored->second.value;
  note("etcd: " + text);
  const Record before = std::exchange(record_, decode(text).value_or(Record()));
  const std::shared_ptr<File> primary = file_of(record_.primary);
  const bool is_import =
      primary && primary->owner_chose_it && before.primary.id != record_.primary.id;
  for (Board* board : boards_) {
    if (board->server != nullptr) board->server->notify();
    if (!record_.replica_current && !is_import) continue;
    for (const auto& [id, file] : board->kernel.card.files)
      file->was_current = file == primary || (!is_import && file == file_of(record_.replica));
  }
}

void Cluster::on_job(Board& board, const os::ReplicaJob& job) {
  note(std::format("{}: job {} of copy {} in session {}", board.name, std::to_underlying(job.verb),
                   job.copy, job.session));
  if (job.verb != Verb::promote) return;
  std::vector<const Kernel*> absent;
  for (const Board* other : boards_) {
    if (simulation_.now() - other->impaired_at < absence_memory || board.clock_rate > 1)
      absent.push_back(&other->kernel);
  }
  checker_.on_promoted(board.kernel, absent);
}

}  // namespace tripod::storage::sim
