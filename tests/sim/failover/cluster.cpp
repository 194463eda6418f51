#include "tests/sim/failover/cluster.h"

#include <algorithm>
#include <format>

namespace tripod::storage::sim {
namespace {

using NodePhase = fencing::Phase;

constexpr int steps_per_round = 12;
constexpr int lease_rounds = 100;
constexpr int rebuild_rounds = 40;

std::size_t index_of(const std::string& board) {
  return static_cast<std::size_t>(board.back() - 'a');
}

}  // namespace

void Board::cut_power() {
  powered = frozen = has_pod = false;
  kernel.reset();
  memory = {};
}

Cluster::Cluster(std::uint64_t seed, Bug bug)
    : boards{{{"a"}, {"b"}, {"c"}}}, random_(seed), bug_(bug) {
  record = {.volume_uid = "uid", .size_bytes = 1, .primary = {"a", 1'000'000}, .history = history_};
}

bool Cluster::are_linked(std::size_t one, std::size_t other) const {
  return boards[one].runs() && boards[other].runs() && boards[one].reaches[other] &&
         boards[other].reaches[one];
}

bool Cluster::has_quorum(std::size_t board) const {
  const auto votes = [&](std::size_t other) {
    return are_linked(board, other) && boards[other].serves;
  };
  return boards[board].serves && (votes((board + 1) % 3) || votes((board + 2) % 3));
}

bool Cluster::is_unreachable(const Board& board) const {
  return round_ - board.renewed_at > lease_rounds;
}

void Cluster::require(bool holds, std::string_view what) {
  if (!holds && violation.empty())
    violation = std::format("round {}: {}: {}", round_, what, encode(record));
}

void Cluster::run(std::chrono::seconds duration) {
  for (auto rounds = duration / fencing::round_period; rounds > 0 && violation.empty(); --rounds) {
    ++round_;
    for (int steps = 0; steps < steps_per_round; ++steps) {
      step_agent(below(3));
      step_kernel(below(3));
      step_etcd();
    }
    const bool has_controllers = has_quorum(0) || has_quorum(1);
    for (std::size_t index = 0; index < 3; ++index) {
      if (!has_controllers || has_quorum(index)) boards[index].renewed_at = round_;
      for (unsigned left = boards[index].clock_percent; chance(left); left -= std::min(left, 100U))
        step_fencing(index);
    }
    if (!has_controllers || boards[pod_at].phase != NodePhase::fenced) continue;
    const std::string& holder =
        record.primary.board == boards[pod_at].name ? record.replica.board : record.primary.board;
    pod_at = holder.empty() || (stalls && chance(20)) ? below(3) : index_of(holder);
    ++failovers;
  }
}

void Cluster::step_etcd() {
  const auto due = std::ranges::find_if(
      proposals_, [this](const Proposal& one) { return one.due_at <= round_; });
  if (due != proposals_.end() && (has_quorum(0) || has_quorum(1))) {
    record = due->record;
    ++version;
    proposals_.clear();
  }
  if (record.history != history_) return;
  for (const Copy* copy : {&record.primary, &record.replica}) {
    if (copy == &record.replica && !record.replica_current) break;
    const auto& files = boards[index_of(copy->board)].kernel.files;
    const auto file = files.find(copy->id);
    require(file == files.end() || file->second.writes < 0 || file->second.writes == acknowledged,
            "a current copy lacks an acknowledged write");
  }
}

void Cluster::step_kernel(std::size_t index) {
  Board& board = boards[index];
  Kernel& kernel = board.kernel;
  if (!board.runs() || !kernel.state.active || kernel.state.failed) return;
  Kernel* peer = kernel.peer.empty() || !are_linked(index, index_of(kernel.peer))
                     ? nullptr
                     : &boards[index_of(kernel.peer)].kernel;
  if (peer != nullptr && peer->state.failed) peer = nullptr;
  if (kernel.connection != 0 && (peer == nullptr || peer->connection != kernel.connection)) {
    if (chance(10)) kernel.lose_peer();
    return;
  }
  if (!kernel.state.primary) return;
  if (peer != nullptr && peer->peer == board.name && !peer->state.primary && chance(8))
    advance_link(kernel, *peer, ++unique_);
  if (!board.has_pod || !kernel.state.mounted || kernel.state.suspended) return;
  require(kernel.file().writes == acknowledged, "an acknowledged write is lost");
  require(std::exchange(writer_session_, kernel.state.session) <= kernel.state.session,
          "two writers");
  kernel.file().writes = ++acknowledged;
  if (peer != nullptr && kernel.state.link == os::ReplicaState::Link::in_sync)
    ++peer->file().writes;
}

Step Cluster::decide(const Record& seen, View view) const {
  if (bug_ == Bug::trusts_restore) view.saved.reset();
  if (bug_ == Bug::early_resume && view.local.suspended && seen.primary.board == view.self)
    return Verb::promote;
  if (bug_ == Bug::early_promotion && seen.replica.board == view.self) {
    Record assumed = seen;
    assumed.replica_current = true;
    Step step = next_step(assumed, view);
    if (const auto* next = std::get_if<Record>(&step);
        next != nullptr && next->primary.board == view.self)
      return step;
  }
  return next_step(seen, view);
}

void Cluster::step_agent(std::size_t index) {
  Board& board = boards[index];
  Board::Memory& memory = board.memory;
  if (!board.runs() || !board.serves) return;
  if (has_quorum(index) && chance(stalls ? 30 : 100)) {
    if (std::exchange(memory.version, version) != version) memory.record = record;
    board.has_pod = pod_at == index;
    for (const Board& other : boards) {
      const bool is_down =
          &other != &board && (other.phase == NodePhase::fenced || is_unreachable(other));
      memory.boards[other.name] =
          !is_down ? Presence::up
          : other.phase != NodePhase::fenced || round_ - other.fenced_at < rebuild_rounds
              ? Presence::down
              : Presence::overdue;
    }
  }
  if (memory.job) {
    if (!chance(stalls ? 25 : 100)) return;
    board.kernel.run(memory.job->first, memory.job->second, board.name, ++unique_);
    memory.job.reset();
  }
  if (memory.version == 0) return;
  const Record& seen = memory.record;
  const Copy* own = seen.copy_of(board.name);
  const View view{.self = board.name,
                  .local = board.kernel.observe(own == nullptr ? 0 : own->id),
                  .boards = memory.boards,
                  .history = history_,
                  .saved = board.saved,
                  .wanted = board.has_pod,
                  .handshake_fails = stalls && chance(3)};
  const Step step = decide(seen, view);
  if (view.local.exists && seen.history == history_ && !is_rolled_back(seen, view))
    board.saved = seen;
  if (const auto job = next_file_system_job(seen, view))
    board.kernel.run(*job, seen, board.name, 0);
  if (const auto* verb = std::get_if<Verb>(&step)) memory.job.emplace(*verb, seen);
  if (const auto* next = std::get_if<Record>(&step);
      next != nullptr && has_quorum(index) && memory.version == version)
    proposals_.push_back(
        {*next, round_ + (stalls && version % 4 == 0 ? 4 + static_cast<int>(below(20)) : 0)});
}

void Cluster::step_fencing(std::size_t index) {
  Board& board = boards[index];
  if (!board.runs() || !board.serves) return;
  const auto set_phase = [this](Board& node, NodePhase phase) {
    if (std::exchange(node.phase, phase) != phase) ++node.node_version;
    for (Board& each : boards)
      if (phase == NodePhase::suspected) each.memory.detectors[index_of(node.name)].on_suspected();
    if (phase == NodePhase::fenced) node.fenced_at = round_;
  };
  if (has_quorum(index)) set_phase(board, NodePhase::active);
  for (const std::size_t other : {(index + 1) % 3, (index + 2) % 3}) {
    Board& node = boards[other];
    const auto next = board.memory.detectors[other].on_round(
        {.phase = node.phase,
         .version = std::to_string(node.node_version),
         .is_unreachable = is_unreachable(node),
         .pings = are_linked(index, other) ? fencing::Pings::answered : fencing::Pings::silent,
         .has_quorum = has_quorum(index)});
    if (next) set_phase(node, *next);
  }
}

void Cluster::pull_cable(std::size_t board) {
  boards[board].reaches.fill(false);
}

void Cluster::restore_etcd() {
  if (!backup_ || chance(30)) {
    backup_ = record;
    return;
  }
  record = *backup_;
  history_ = std::to_string(++version);
  proposals_.clear();
  for (Board& board : boards) board.memory = {};
}

/// Only while it is not the last one with all writes.
void Cluster::replace_card(Board& board) {
  const auto is_settled = [this](const Copy& copy) {
    const Board& holder = boards[index_of(copy.board)];
    return holder.kernel.files.contains(copy.id) && !holder.kernel.state.failed &&
           holder.saved == record;
  };
  if (record.history != history_ || !record.replica_current || record.phase != Phase::ready ||
      !proposals_.empty() || !is_settled(record.primary) || !is_settled(record.replica))
    return;
  board.cut_power();
  // An image of the card from an earlier session, or a blank one.
  const bool is_image = chance(50) && board.saved && !backup_;
  for (auto& [id, file] : board.kernel.files) file.writes = -1;
  if (is_image) {
    --board.saved->session;
  } else {
    board.kernel.files.clear();
    board.saved.reset();
  }
}

void Cluster::inject_fault() {
  const std::size_t index = chance(40) ? index_of(record.primary.board) : below(3);
  Board& board = boards[index];
  switch (below(18)) {
    case 0: board.cut_power(); break;
    case 1: board.frozen = true; break;
    case 2: pull_cable(index); break;
    case 3: board.reaches[below(3)] = false; break;
    case 4:
      board.serves = chance(50);
      board.memory = {};
      break;
    case 5:
      for (Board& each : boards) {
        each.cut_power();
        each.powered = chance(70);
      }
      break;
    case 6: board.clock_percent = chance(50) ? 10 : 2000; break;
    case 7: pod_at = index; break;
    case 8: restore_etcd(); break;
    case 9: replace_card(board); break;
    case 10:
      if (record.history != history_) break;
      proposals_.push_back({record, round_});
      proposals_.back().record.requested_bytes = record.size_bytes + 1;
      break;
    case 11:
      board.cut_power();
      board.powered = true;
      break;
    case 12: board.kernel.state.failed = board.kernel.state.active; break;
    default: heal();
  }
}

void Cluster::heal() {
  for (Board& board : boards) {
    board.powered = board.serves = true;
    board.frozen = false;
    board.clock_percent = 100;
    board.reaches.fill(true);
  }
}

}  // namespace tripod::storage::sim
