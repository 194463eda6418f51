#include "tests/sim/boards/liveness.h"

#include <format>

#include "tests/sim/boards/clients.h"
#include "tests/sim/boards/faults.h"

namespace tripod::node::sim {
namespace {

using std::chrono::seconds;

constexpr std::int64_t small_quota_bytes = std::int64_t{2} << 20U;
/// In election timeouts. Either limit includes a lease of 15 s that has to run out.
constexpr int settle_limit_default = 60;
constexpr int settle_limit_slow_cards = 20;
/// Longer than the 30 s between two commits of state.db, which make a slow disk wait.
constexpr Duration stable_time = seconds(45);
constexpr Duration write_gap_max = seconds(20);
constexpr Duration deletions_timeout = seconds(300);  // for up to 20, one after the other
/// A broken board may win an election, and the holder of the address may hand over.
constexpr int leaders_max = 4;
constexpr Duration poll_interval = Milliseconds(20);

struct Scenario {
  Settings settings;
  bool slow_disks = false;
  bool pauses = false;
  bool full_disks = false;
  bool loaded = false;
};

Scenario draw_scenario(std::uint64_t seed) {
  tripod::sim::Random random(~seed);
  return {.settings = {.boards = random.chance(0.2) ? 5U : 3U,
                       .slow_card_timing = seed % 2 == 0,
                       .quota_bytes = random.chance(0.2) ? small_quota_bytes : 0},
          .slow_disks = random.chance(0.4),
          .pauses = random.chance(0.4),
          .full_disks = random.chance(0.05),
          .loaded = random.chance(0.3)};
}

std::string describe(const Scenario& scenario) {
  std::string text = std::format("{} boards", scenario.settings.boards);
  const std::pair<bool, std::string_view> traits[] = {
      {scenario.settings.slow_card_timing, "slow-card timing"},
      {scenario.settings.quota_bytes > 0, "etcd full"},
      {scenario.slow_disks, "slow disks"},
      {scenario.pauses, "pauses"},
      {scenario.full_disks, "full disks"},
      {scenario.loaded, "loaded"}};
  for (const auto& [holds, name] : traits) {
    if (holds) text += std::format(", {}", name);
  }
  return text;
}

/// Each phase fails with the violation that it saw.
class Run {
 public:
  explicit Run(std::uint64_t seed)
      : scenario_(draw_scenario(seed)),
        cluster_(*new Cluster(seed, scenario_.settings)),
        clients_(*new Clients(cluster_)),
        faults_(*new Faults(cluster_)),
        simulation_(cluster_.simulation()),
        report_{.slow_card_timing = scenario_.settings.slow_card_timing,
                .scenario = describe(scenario_)} {}

  Report finish() && {
    if (const Result<> done = all_phases(); !done) report_.violation = done.error().message;
    report_.trace_hash = simulation_.trace_hash();
    return std::move(report_);
  }

 private:
  Result<> all_phases() {
    TRY(boot());
    inject_faults();
    repair_majority();
    TRY(settle());
    if (is_full()) TRY(make_room());
    if (scenario_.settings.slow_card_timing && !scenario_.pauses) TRY(pause_holder());
    TRY(lose_quorum());
    if (cluster_.segment().conflicts() > 0) return violation("two boards had the address");
    return {};
  }

  static std::unexpected<Error> violation(std::string what) {
    return fail(ErrorCode::invalid, std::move(what));
  }
  bool is_full() const { return scenario_.settings.quota_bytes > 0 || scenario_.full_disks; }
  Duration settle_limit() const {
    return cluster_.election_timeout() *
           (scenario_.settings.slow_card_timing ? settle_limit_slow_cards : settle_limit_default);
  }
  double timeouts_in(Duration time) const {
    return std::chrono::duration<double>(time) / cluster_.election_timeout();
  }

  Result<> boot() {
    for (std::size_t board = 0; board < cluster_.size(); ++board) cluster_.start(board);
    clients_.start_writes(scenario_.loaded ? Milliseconds(200) : seconds(2));
    if (!simulation_.run_until([this] { return clients_.last_success() != MonotonicTime{}; },
                               settle_limit()))
      return violation("a new cluster takes no write");
    if (scenario_.settings.quota_bytes > 0 && !clients_.fill_etcd(settle_limit()))
      return violation("etcd does not become full");
    return {};
  }

  void inject_faults() {
    tripod::sim::Random& random = simulation_.random();
    for (auto left = random.between(1, 6); left > 0; --left) {
      simulation_.run_for(random.between(Duration{}, 3 * cluster_.election_timeout()));
      faults_.inject_any();
    }
    simulation_.run_for(random.between(Duration{}, 3 * cluster_.election_timeout()));
  }

  void repair_majority() {
    tripod::sim::Random& random = simulation_.random();
    while (2 * majority_.size() <= cluster_.size()) majority_.insert(random.below(cluster_.size()));
    for (const std::size_t board : majority_) {
      faults_.repair(board);
      if (scenario_.slow_disks) faults_.slow_down_disk(board);
      if (scenario_.pauses) faults_.start_pauses(board);
      if (scenario_.full_disks) faults_.fill_disk(board);
    }
    if (scenario_.full_disks) clients_.expect_refusals();
    for (std::size_t board = 0; board < cluster_.size(); ++board) {
      if (scenario_.loaded) clients_.start_reads(board, Milliseconds(400));
      if (majority_.contains(board)) continue;
      const auto defect = static_cast<Defect>(random.below(defect_count));
      faults_.break_board(board, defect, majority_);
      defects_[board] = defect;
      report_.scenario += std::format("; board-{}: {}", board + 1, name_of(defect));
    }
    simulation_.trace("the majority is repaired: " + report_.scenario);
  }

  /// What keeps the cluster from being available now; empty if nothing does.
  std::string find_outage() {
    for (const Duty duty : duties) {
      std::set<std::size_t> holders = cluster_.holders(duty);
      // A frozen process acts on nothing that it believes.
      std::erase_if(holders,
                    [this](std::size_t board) { return defects_[board] == Defect::frozen; });
      if (duty == Duty::address && !holders.empty()) address_seen_ = simulation_.now();
      // The kernel drops the address while its holder waits for etcd; no other board takes it.
      const bool lapsed = duty == Duty::address && holders.empty() &&
                          simulation_.now() - address_seen_ < address_gap_max();
      if (holders.size() != 1 && !lapsed)
        return std::format("{} boards have the duty: {}", holders.size(), name_of(duty));
    }
    if (simulation_.now() - clients_.last_success() > write_gap_max)
      return "no request through the address succeeds";
    return {};
  }

  Duration address_gap_max() const {
    return scenario_.slow_disks || scenario_.pauses ? seconds(10) : seconds(2);
  }

  /// Runs until nothing has changed hands or failed for `stable_time`.
  Result<> settle() {
    const MonotonicTime began = simulation_.now();
    MonotonicTime disturbed = began;
    MonotonicTime counted_from = began;
    std::size_t changes_seen = cluster_.changes().size();
    while (simulation_.now() < disturbed + stable_time) {
      simulation_.run_for(poll_interval);
      std::string trouble = find_outage();
      for (; changes_seen < cluster_.changes().size(); ++changes_seen) {
        trouble = describe_changes(began);
        if (is_excused(cluster_.changes()[changes_seen])) counted_from = simulation_.now();
      }
      if (const auto leaders = count_changes(Duty::etcd_leader, began); leaders > leaders_max)
        return violation(std::format("etcd has had {} leaders since the repair", leaders));
      if (trouble.empty()) continue;
      disturbed = simulation_.now();
      if (disturbed > counted_from + settle_limit()) return violation(std::move(trouble));
      report_.settled_after =
          std::max(report_.settled_after, timeouts_in(disturbed - counted_from));
    }
    return {};
  }

  /// A board whose link comes and goes may keep a lease for any time. It may lose each one once.
  bool is_excused(const Cluster::Change& change) {
    return defects_[change.board] == Defect::flapping_link &&
           change.what.contains("stopped leading") && excused_.insert(change.duty).second;
  }

  std::ptrdiff_t count_changes(Duty duty, MonotonicTime since) const {
    return std::ranges::count_if(cluster_.changes(), [&](const Cluster::Change& each) {
      return each.duty == duty && each.when > since;
    });
  }

  std::string describe_changes(MonotonicTime since) const {
    const Cluster::Change& last = cluster_.changes().back();
    return std::format("the {} keeps changing: {} times, last: {}", name_of(last.duty),
                       count_changes(last.duty, since), last.what);
  }

  Result<> make_room() {
    const std::size_t changes_before = cluster_.changes().size();
    if (!clients_.make_room(deletions_timeout)) return violation("a full etcd refuses deletions");
    for (const std::size_t board : majority_)
      cluster_.hardware(board).disk().set_capacity(UINT64_MAX);
    simulation_.trace("there is room again");
    if (!simulation_.run_until([this] { return clients_.has_written(); }, settle_limit()))
      return violation("writes do not resume although there is room");
    if (cluster_.changes().size() == changes_before) return {};
    if (is_excused(cluster_.changes()[changes_before])) return {};
    return violation("while room was made: " + cluster_.changes().back().what);
  }

  /// The holder's process stands still once, as when it waits for a busy card.
  Result<> pause_holder() {
    const MonotonicTime began = simulation_.now();
    for (const std::size_t holder : cluster_.holders(Duty::address)) {
      if (!majority_.contains(holder)) continue;
      cluster_.hardware(holder).queue().set_paused(true);
      simulation_.run_for(3 * cluster_.election_timeout());
      cluster_.hardware(holder).queue().set_paused(false);
    }
    simulation_.run_for(4 * cluster_.election_timeout());
    if (count_changes(Duty::address, began) == 0) return {};
    // The designated board takes it back if the one board that it reaches has become the leader.
    if (defects_[0] == Defect::reaches_one_board && cluster_.holders(Duty::address).contains(0))
      return {};
    return violation("a pause of the holder moves the address");
  }

  /// Leaves a minority connected that includes the leader in most seeds, and reads from it.
  Result<> lose_quorum() {
    faults_.stop_recurring();
    tripod::sim::Random& random = simulation_.random();
    std::set<std::size_t> minority;
    for (const std::size_t leader : cluster_.holders(Duty::etcd_leader)) {
      if (majority_.contains(leader) && random.chance(0.8)) minority.insert(leader);
    }
    while (minority.size() < cluster_.size() / 2)
      minority.insert(
          *std::next(majority_.begin(), static_cast<int>(random.below(majority_.size()))));
    // Twice in each heartbeat interval.
    for (const std::size_t board : minority)
      clients_.start_reads(board, cluster_.election_timeout() / 20);
    simulation_.run_for(cluster_.election_timeout());
    const MonotonicTime began = simulation_.now();
    const bool by_power = random.chance(0.5);
    for (std::size_t board = 0; board < cluster_.size(); ++board) {
      if (minority.contains(board)) continue;
      if (by_power) cluster_.cut_power(board);
      faults_.isolate(board, true);
    }
    const auto reports_quorum = [this](std::size_t board) {
      return cluster_.reports_quorum(board);
    };
    const Duration limit = 2 * cluster_.election_timeout() + Milliseconds(10);  // packets under way
    MonotonicTime reported = began;
    while (simulation_.now() < began + 2 * limit) {
      if (std::ranges::any_of(minority, reports_quorum)) reported = simulation_.now();
      simulation_.run_for(poll_interval);
    }
    report_.no_quorum_after = timeouts_in(reported - began);
    if (reported <= began + limit) return {};
    return violation("a minority still reports a quorum after two election timeouts");
  }

  Scenario scenario_;
  Cluster& cluster_;
  Clients& clients_;
  Faults& faults_;
  tripod::sim::Simulation& simulation_;
  Report report_;
  std::set<std::size_t> majority_;
  std::map<std::size_t, Defect> defects_;
  std::set<Duty> excused_;
  MonotonicTime address_seen_;
};

}  // namespace

Report check_liveness(std::uint64_t seed) {
  return Run(seed).finish();
}

}  // namespace tripod::node::sim
