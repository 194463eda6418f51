#include "tests/sim/address/cluster.h"

#include <format>

#include "platform/base/check.h"

namespace tripod::balancer::sim {
namespace {

using std::chrono::seconds;
using tripod::sim::SimBoard;

constexpr const char* shared_address = "10.0.0.10/24";
constexpr Duration delay_max = Milliseconds(8);
constexpr double speed_difference = 0.02;  // of a clock, from true time

}  // namespace

/// The way to the record. Answers may get lost; a write may arrive long after its writer gave up.
class Cluster::Record final : public SharedRecord {
 public:
  Record(Cluster& cluster, SimBoard& board) : cluster_(cluster), board_(board) {}

  Task<Result<Entry>> read() override {
    return exchange<Entry>([this] { return Entry{store().version, store().text}; });
  }
  Task<Result<std::int64_t>> replace(std::int64_t version, std::string text) override {
    return exchange<std::int64_t>([this, version, text = std::move(text)]() -> std::int64_t {
      if (store().version != version) return 0;
      store().text = text;
      ++store().writes;
      cluster_.simulation_.trace(std::format("record {}: {}", store().version + 1, text));
      return ++store().version;
    });
  }
  void observe(std::function<void()> changed) override { changed_ = std::move(changed); }

  /// The watch of this board; in troubled times it breaks now and then.
  void tell() {
    if (cluster_.troubled_ && random().chance(0.2)) return;
    if (changed_ && !cut) board_.queue().at(later(), [this] { changed_(); });
  }

  bool cut = false;

 private:
  Store& store() { return cluster_.store_; }
  tripod::sim::Random& random() { return cluster_.simulation_.random(); }
  MonotonicTime later() {
    return cluster_.simulation_.now() + random().between(Duration{}, delay_max);
  }

  /// Nobody answers a request that is lost: the caller gives up.
  template <typename T>
  Task<Result<T>> exchange(std::function<T()> act) {
    async::Oneshot<T> answer;
    const bool late = cluster_.troubled_ && random().chance(0.02);
    const MonotonicTime when =
        later() + (late ? random().between(Duration{}, seconds(5)) : Duration{});
    if (!cut) {
      Cluster* cluster = &cluster_;
      cluster_.simulation_.at(when, [this, cluster, answer, act = std::move(act)]() mutable {
        const int before = cluster->store_.writes;
        T value = act();
        if (cluster->store_.writes != before) {
          for (auto& process : cluster->all_) tell_process(*process);
        }
        if (cluster->troubled_ && random().chance(0.01)) return;
        board_.queue().at(later(), [answer, value = std::move(value)]() mutable {
          answer.set(std::move(value));
        });
      });
    }
    co_return co_await answer;
  }
  static void tell_process(Process& process);

  Cluster& cluster_;
  SimBoard& board_;
  std::function<void()> changed_;
};

/// Nobody comes here; what counts is who else has the address.
class Cluster::Clients final : public Front {
 public:
  Clients(Cluster& cluster, SimBoard& board) : cluster_(cluster), board_(board) {}
  Result<> open_at(const os::Address&) override { return {}; }
  Task<void> close_at(std::vector<os::Address>, Duration patience) override {
    const Duration needed = cluster_.simulation_.random().between(Duration{}, patience);
    std::ignore = co_await async::sleep_for(board_.clock(), needed);
  }
  void end_at(const std::vector<os::Address>&) override {}
  Task<bool> is_answered(os::Address) override {
    if (!cluster_.rules_.knocks) co_return false;
    if (!cluster_.segment_.holders(shared_address).empty()) co_return true;
    std::ignore = co_await async::sleep_for(board_.clock(), Milliseconds(120));
    co_return !cluster_.segment_.holders(shared_address).empty();
  }

 private:
  Cluster& cluster_;
  SimBoard& board_;
};

/// The clock and the addresses of a process that loses time when it first takes an address.
class Cluster::Slow final : public os::Clock, public os::Addresses {
 public:
  Slow(os::Clock& clock, os::Addresses& addresses, Duration taking)
      : clock_(clock), addresses_(addresses), taking_(taking) {}

  os::World with_clock(const os::World& all) {
    return {all.executor, *this,           all.network, all.storage, all.storage_lane,
            all.log_lane, all.crypto_lane, all.entropy, all.board,   all.log};
  }
  MonotonicTime now() const override { return clock_.now() + lost_; }
  WallTime wall_now() const override { return clock_.wall_now(); }
  std::unique_ptr<os::Operation> call_at(MonotonicTime when, os::Callback callback) override {
    return clock_.call_at(when - lost_, std::move(callback));
  }
  Result<> hold(const std::string& address, seconds lifetime) override {
    lost_ = taking_;
    return addresses_.hold(address, lifetime);
  }
  void release(const std::string& address) override { addresses_.release(address); }
  void announce(const std::string& address) override { addresses_.announce(address); }
  Result<std::string> complete(const std::string& address) override {
    return addresses_.complete(address);
  }
  Result<std::unique_ptr<os::AddressProbe>> open_probe(const std::string& address) override {
    return addresses_.open_probe(address);
  }

 private:
  os::Clock& clock_;
  os::Addresses& addresses_;
  Duration taking_;
  Duration lost_{};
};

struct Cluster::Process {
  Process(Cluster& cluster, std::size_t board_index, std::size_t life)
      : index(board_index),
        machine(std::format("board-{}", index + 1)),
        board(cluster.simulation_, cluster.fabric_, std::format("{}.{}", machine, life),
              std::format("10.0.{}.{}", life, index + 1)),
        addresses(cluster.segment_, board.clock(), machine),
        slow(board.clock(), addresses, cluster.rules_.taking),
        record(cluster, board),
        clients(cluster, board),
        stopping(board.queue()),
        keeper({.addresses = {shared_address},
                .port = 6443,
                .self = {.board = machine,
                         .server = std::format("10.0.0.{}:6444", index + 1),
                         .tenure = life * 1000},
                .preferred = index == 0},
               {.record = record,
                .addresses = slow,
                .front = clients,
                .is_well = [this] { return !record.cut; },
                .ask = [this, &cluster](
                           os::Address server) { return ask(&cluster, this, std::move(server)); },
                .leads = [this] { return index == 1; }},
               slow.with_clock(board.world()), metrics) {
    tripod::sim::Random& random = cluster.simulation_.random();
    const double off = static_cast<double>(random.below(2001)) / 1000 - 1;
    board.clock().set_rate(1 + off * speed_difference);
    keeper.start();
  }
  bool serves() const { return !ended && !stops && !board_paused && !record.cut; }
  void pause(bool paused) {
    board_paused = paused;
    board.queue().set_paused(paused);
  }

  std::size_t index;
  std::string machine;
  SimBoard board;
  tripod::sim::SimAddresses addresses;
  Slow slow;
  Record record;
  Clients clients;
  metrics::Registry metrics;
  Scope stopping;
  Keeper keeper;
  bool board_paused = false;
  bool stops = false;
  bool ended = false;
  bool powered = true;  // the machine
};

void Cluster::Record::tell_process(Process& process) {
  process.record.tell();
}

Cluster::Cluster(std::uint64_t seed, Rules rules)
    : simulation_(seed), rules_(rules), running_(boards) {
  segment_.lateness_max = rules.lateness_max;
  for (std::size_t i = 0; i < boards; ++i) start(i);
}

Cluster::~Cluster() {
  bury();
}

Cluster::Process& Cluster::start(std::size_t board) {
  all_.push_back(std::make_unique<Process>(*this, board, all_.size() + 1));
  running_[board] = all_.back().get();
  return *all_.back();
}

/// Nothing that it does counts any more.
void Cluster::end(Process& process, bool with_power) {
  process.addresses.end(with_power);
  process.record.cut = true;
  process.ended = true;
  process.powered = !with_power;
  process.pause(true);
}

void Cluster::stop(Process& process) {
  if (process.stops) return;
  process.stops = true;
  process.stopping.spawn(process.keeper.stop());
}

/// Processes that ended still have tasks, which must come to their end.
void Cluster::bury() {
  for (auto& process : all_) {
    end(*process, true);
    process->pause(false);
    stop(*process);
  }
  simulation_.run_for(seconds(30));
}

Task<Result<>> Cluster::ask(Cluster* cluster, Process* asker, os::Address server) {
  const Duration way = cluster->simulation_.random().between(Duration{}, 2 * delay_max);
  CO_TRY(co_await async::sleep_for(asker->board.clock(), way));
  for (const Process* each : cluster->running_) {
    if (std::format("10.0.0.{}", each->index + 1) != server.ip) continue;
    if (each->serves()) co_return Result<>{};
    if (each->ended && each->powered) co_return fail(ErrorCode::refused, "nobody listens");
  }
  async::Oneshot<void> never;
  co_return co_await never;
}

void Cluster::make_trouble() {
  tripod::sim::Random& random = simulation_.random();
  const std::size_t board = random.below(boards);
  Process& process = *running_[board];
  if (process.ended) {
    start(board);
    return;
  }
  switch (random.below(8)) {
    case 0: end(process, random.chance(0.5)); break;
    case 1:
      end(process, false);
      start(board);  // as process 1 does it
      break;
    case 2: stop(process); break;
    case 3:
    case 4: process.pause(!process.board_paused); break;
    case 5:
    case 6: process.record.cut = !process.record.cut; break;
    default: process.board.clock().jump_wall(seconds(3600)); break;
  }
  if (process.stops && process.stopping.idle()) end(process, false);
}

void Cluster::make_peace() {
  troubled_ = false;
  for (std::size_t i = 0; i < boards; ++i) {
    Process& process = *running_[i];
    if (process.stops && !process.ended) end(process, false);
    if (process.ended) {
      start(i);
      continue;
    }
    process.record.cut = false;
    process.pause(false);
  }
}

Outcome Cluster::run(Duration trouble) {
  Outcome outcome;
  const MonotonicTime until = simulation_.now() + trouble;
  troubled_ = true;
  std::string last;
  while (simulation_.now() < until) {
    simulation_.run_for(simulation_.random().between(Milliseconds(50), Milliseconds(4000)));
    make_trouble();
    const auto now = segment_.holders(shared_address);
    if (!now.empty() && now.front() != last) {
      ++outcome.moves;
      last = now.front();
    }
  }
  make_peace();
  simulation_.run_for(seconds(40));
  const int writes = store_.writes;
  simulation_.run_for(seconds(60));
  outcome.writes_in_peace = store_.writes - writes;
  outcome.conflicts = segment_.conflicts();
  outcome.holders = segment_.holders(shared_address);
  outcome.neighbour = segment_.neighbour(shared_address);
  outcome.trace = simulation_.trace_hash();
  return outcome;
}

Cluster::Process* Cluster::holder() {
  const auto machines = segment_.holders(shared_address);
  for (Process* process : running_) {
    if (!machines.empty() && process->machine == machines.front()) return process;
  }
  return nullptr;
}

Duration Cluster::gap_after(End kind) {
  simulation_.run_for(seconds(30));
  Process* before = holder();
  CHECK(before != nullptr);
  const MonotonicTime ended = simulation_.now();
  MonotonicTime last_answer = ended;
  if (kind == End::crash) end(*before, true);
  if (kind == End::freeze) before->pause(true);
  if (kind == End::clean_stop) stop(*before);
  while (simulation_.now() < ended + seconds(30)) {
    simulation_.run_for(Milliseconds(1));
    const Process* now = holder();
    if (now != nullptr && now != before) return simulation_.now() - last_answer;
    // A frozen process has the address and answers nobody.
    if (now == before && kind == End::clean_stop) last_answer = simulation_.now();
  }
  return seconds(30);
}

}  // namespace tripod::balancer::sim
