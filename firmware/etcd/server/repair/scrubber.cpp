#include "firmware/etcd/server/repair/scrubber.h"

#include <format>

#include "firmware/etcd/server/repair/donor.h"
#include "firmware/protocol/faults.h"
#include "platform/base/text.h"

namespace tripod::etcd::repair {
namespace {

/// The start has just checked the files, but has not compared the state.
constexpr Duration first_scrub_delay_max = std::chrono::minutes(30);
/// With pieces of 128 KiB, the scrub reads at most 2.5 MiB a second.
constexpr Duration scrub_pause = Milliseconds(50);
/// Damage counts only if it is found again after this time.
constexpr Duration confirm_delay = std::chrono::seconds(1);
/// While a repair has to wait, the scrub runs more often.
constexpr Duration retry_backoff_min = std::chrono::seconds(10);
constexpr Duration retry_backoff_max = std::chrono::minutes(30);

/// Unless the disk has it, or one with a later list: after a start, the log is applied again.
Result<> store_record(os::Storage& storage, const Options& options, const MemberRecord& record) {
  const std::string path = MemberRecord::path_in(options.data_dir);
  const auto read = [&]() -> Result<Bytes> {
    if (!options.healing.hooks->open_uncached)
      return storage.read_file(path, MemberRecord::bytes_max);
    return TRY(options.healing.hooks->open_uncached(path))->read(0, MemberRecord::bytes_max);
  };
  const Result<MemberRecord> stored = read().and_then(parse_record);
  if (stored && stored->self == record.self && stored->history == record.history &&
      stored->cluster.index >= record.cluster.index)
    return {};
  return storage.replace_file(path, to_bytes(record), 0600);
}

/// A file that has lost its name works until the next start.
Task<Result<>> check_exists(os::World world, std::string path) {
  if (co_await async::run_on(world.storage_lane, [&] { return world.storage.exists(path); }))
    co_return Result<>{};
  co_return fail(ErrorCode::corrupt, path + " is missing");
}

}  // namespace

Scrubber::Scrubber(Dependencies member, PeerTls tls)
    : ground_(member.ground), member_(member), tls_(std::move(tls)) {}

void Scrubber::start() {
  after_apply();
  ground_.on_damaged_read = [this] {
    has_damaged_read_ = true;
    wakeup_.notify();
  };
  if (ground_.options.healing.hooks->open_uncached) ground_.scope.spawn(run());
}

void Scrubber::after_apply() {
  // Finding the history's id takes a search, and it changes only with the term.
  const std::pair now(ground_.store->applied_term(), ground_.store->members().index());
  if (std::exchange(recorded_, now) != now && !ground_.stopping)
    ground_.scope.spawn(write_record());
}

Task<void> Scrubber::write_record() {
  const MemberRecord record = record_of(ground_, member_.history, ground_.self());
  if (record.history == 0) co_return;
  const Result<> stored = co_await async::run_on(ground_.world.storage_lane, [&] {
    return store_record(ground_.world.storage, ground_.options, record);
  });
  if (!stored)
    ground_.log.warn("cannot record the members", LogField("why", stored.error().message));
}

Task<void> Scrubber::run() {
  const Duration interval = ground_.options.healing.scrub_interval;
  auto& scrubs = ground_.metrics.counter("tripod_etcd_scrubs_total",
                                         "Times that all data of the member were checked.");
  // Boards start together after a power cut, but should not restart together for a repair.
  Duration pause = std::min(interval, first_scrub_delay_max) *
                   static_cast<int>(50 + ground_.world.entropy.next() % 50) / 100;
  Duration backoff{};
  int failures = 0;
  while (restart_reason_.empty() && co_await wait(pause)) {
    Duration waited{};
    Result<Findings> found = co_await scrub(&waited);
    if (found) co_await act_on(*found);
    if (found && found->damage.empty()) scrubs.add();
    // One scrub may fail because a member is away, or because the state is being replaced.
    failures = found ? 0 : failures + 1;
    ground_.log.set_fault(protocol::faults::etcd_upkeep, failures < 3 ? "" : found.error().message,
                          "the scrub");
    if (!found && found.error() != ErrorCode::cancelled)
      ground_.log.warn("the scrub has ended early", LogField("why", found.error().message));
    backoff = reported_.empty() ? Duration()
                                : std::clamp(2 * backoff, retry_backoff_min, retry_backoff_max);
    const bool is_sooner = backoff > Duration() && (interval == Duration() || backoff < interval);
    pause = is_sooner ? backoff : interval - waited;
  }
}

/// A pause of zero has no end. A damaged read ends the pause, unless the damage is known.
Task<Result<>> Scrubber::wait(Duration pause) {
  os::Clock& clock = ground_.world.clock;
  if (!reported_.empty()) co_return co_await async::sleep_for(clock, pause);
  if (pause == Duration()) co_return co_await wakeup_.wait();
  const Result<> woken = co_await async::with_timeout(clock, pause, wakeup_.wait());
  co_return !woken && woken.error() == ErrorCode::timeout ? Result<>() : woken;
}

/// A comparison makes every member write its state. So it waits for the regular flush, unless there
/// is a sign of damage. The files are read before and after that wait: all members flush at the
/// same time, but should not restart together.
Task<Result<Scrubber::Findings>> Scrubber::scrub(Duration* waited) {
  const Duration wait_max = ground_.options.state_flush_interval;
  const auto may_wait = [&] {
    return wait_max < ground_.options.healing.scrub_interval && !has_damaged_read_ &&
           reported_.empty() && member_.housekeeper.has_unflushed_writes();
  };
  if (may_wait() && !co_await member_.comparison.is_copy()) {
    Findings found = CO_TRY(co_await scrub_and_confirm(Extent::own_files));
    if (!found.damage.empty()) co_return found;
    if (may_wait()) {
      const MonotonicTime since = ground_.world.clock.now();
      const auto observer = member_.housekeeper.flush_observers().add([this] { wakeup_.notify(); });
      CO_TRY(co_await wait(wait_max));
      *waited = std::min<Duration>(ground_.world.clock.now() - since, wait_max);
    }
  }
  has_damaged_read_ = false;
  co_return co_await scrub_and_confirm(Extent::with_comparison);
}

Task<Result<Scrubber::Findings>> Scrubber::scrub_and_confirm(Extent extent) {
  Findings first = CO_TRY(co_await scrub_once(extent));
  const auto is_known = [this](const auto& each) { return reported_.contains(each.first); };
  if (std::ranges::all_of(first.damage, is_known)) co_return first;
  CO_TRY(co_await async::sleep_for(ground_.world.clock, confirm_delay));
  Findings second = CO_TRY(co_await scrub_once(extent));
  // The owner learns of a read error that has passed, since it is a sign of a worn card.
  for (const auto& [part, detail] : first.damage) {
    if (part != Damage::Part::hash && !second.damage.contains(part))
      report({part, Damage::Stage::healing, detail + ", but a second read was right", "wait"});
  }
  co_return second;
}

Task<Result<Scrubber::Findings>> Scrubber::scrub_once(Extent extent) {
  co_await write_record();
  Findings found;
  if (const Result<> log = co_await scrub_log(); !log) {
    if (log.error() != ErrorCode::corrupt) co_return std::unexpected(log.error());
    found.damage[Damage::Part::log] = log.error().message;
  }
  const Result<Agreement> state = co_await scrub_state(extent);
  if (!state && state.error() != ErrorCode::corrupt) co_return std::unexpected(state.error());
  if (!state) found.damage[Damage::Part::state] = state.error().message;
  found.agreement = state.value_or(Agreement::unknown);
  if (found.agreement == Agreement::outvoted)
    found.damage[Damage::Part::hash] = "its etcd state differs from that of most members";
  co_return found;
}

Task<Result<>> Scrubber::scrub_log() {
  CO_TRY(co_await check_exists(ground_.world, ground_.options.data_dir + "/raft.db"));
  CO_TRY(co_await check_exists(ground_.world, ground_.options.data_dir + "/raft.db-wal"));
  for (bool is_end = false; !is_end;) {
    CO_TRY(co_await async::sleep_for(ground_.world.clock, scrub_pause));
    is_end = CO_TRY(co_await member_.consensus.replica().scrub_log(
        ground_.options.healing.hooks->open_uncached));
  }
  co_return Result<>{};
}

Task<Result<Agreement>> Scrubber::scrub_state(Extent extent) {
  const std::string path = ground_.state_path();
  if (!member_.housekeeper.is_paused()) CO_TRY(co_await check_exists(ground_.world, path));
  const std::size_t rewritten = CO_TRY(co_await member_.pages.check(
      {.pause = scrub_pause, .rewrites = ground_.options.healing.enabled}));
  if (rewritten > 0) {
    report({.part = Damage::Part::state,
            .detail = std::format("{} had {} damaged page(s), which were rewritten from memory",
                                  path, rewritten)});
  }
  if (extent == Extent::own_files) co_return Agreement::unknown;
  const std::weak_ptr<sqlite::ScratchWal> compared = ground_.store->db().scratch();
  const Agreement agreement = CO_TRY(co_await member_.comparison.with_majority());
  if (compared.expired() || member_.housekeeper.is_paused())
    co_return fail(ErrorCode::unavailable, "a snapshot has arrived");
  // A snapshot waits for the lane before it sets the mark again.
  if (agreement == Agreement::confirmed) {
    CO_TRY(co_await async::run_on(ground_.world.storage_lane, [this] {
      return ground_.marks().clear(RepairMark::confirm_copy);
    }));
  }
  co_return agreement;
}

Task<void> Scrubber::act_on(Findings findings) {
  using enum Damage::Part;
  const auto& damage = findings.damage;
  if (reported_.contains(log) && !damage.contains(log)) report({log, Damage::Stage::healed});
  if (!damage.contains(state)) report({state, Damage::Stage::healed});
  if (findings.agreement == Agreement::agrees || findings.agreement == Agreement::confirmed)
    report({hash, Damage::Stage::healed});
  if (findings.agreement == Agreement::undecided) {
    report({hash, Damage::Stage::stuck,
            "its etcd state differs from another member's, and no majority tells which is right",
            "switch all boards on. If this stays: tripod board replace each one that is wrong"});
  }
  if (damage.empty()) co_return;
  const std::optional<Obstacle> obstacle = co_await prepare_repair(
      damage.contains(log), damage.contains(state) || damage.contains(hash), damage.contains(hash));
  if (ground_.stopping) co_return;
  for (const auto& [part, detail] : damage) {
    if (obstacle) {
      report({part, Damage::Stage::stuck, detail + obstacle->why, obstacle->remedy});
      continue;
    }
    report({part == log ? log : state, Damage::Stage::healing, detail, "wait"});
    if (part != log)
      ground_.mark(part == hash ? RepairMark::replace_state : RepairMark::check_state, detail);
    restart_reason_ = detail;
  }
  if (obstacle) co_return;
  is_log_damaged_ = damage.contains(log);
  restart_observers_.notify();
}

/// A member that serves with damaged files would not start with them.
Task<std::optional<Scrubber::Obstacle>> Scrubber::prepare_repair(bool of_log, bool of_state,
                                                                 bool is_outvoted) {
  const std::string& name = ground_.options.name;
  if (!ground_.options.healing.enabled)
    co_return Obstacle{"",
                       "tripod config set node.self-heal=true, or: tripod board replace " + name};
  if (of_log && member_.housekeeper.no_space()) {
    co_return Obstacle{
        ", and the disk has no room for a new log",
        "make room, and do not reboot before the next scrub; see: tripod disk usage " + name};
  }
  if (of_log && !log_in_memory())
    co_return Obstacle{", and some entries are only on the disk", "wait, and do not reboot"};
  // Writing the log anew also writes the state, which may fail. Then the member must join anew.
  if (of_log && of_state &&
      2 * member_.transport.connected_count() <= ground_.store->members().all().size()) {
    co_return Obstacle{", and the other members have no majority",
                       "switch the other boards on, and do not reboot this one"};
  }
  if (!of_state) co_return std::nullopt;
  co_return co_await fetch_spare(is_outvoted);
}

Task<std::optional<Scrubber::Obstacle>> Scrubber::fetch_spare(bool is_outvoted) {
  const Store& store = *ground_.store;
  const raft::LogPosition applied{{store.applied_index()}, {store.applied_term()}};
  DonorClient client(ground_.world, ground_.options, tls_,
                     {.record = record_of(ground_, member_.history, ground_.self()),
                      .committed = report_of_committed(applied, member_.history.report().epochs),
                      .log_base = applied.index.value,
                      .disk_reserve_bytes = ground_.options.disk_reserve_bytes,
                      .open_state = ground_.store->db().scratch(),
                      .is_outvoted = is_outvoted},
                     differing_);
  // The others get the time to apply as much.
  std::ignore = co_await async::sleep_for(ground_.world.clock, ground_.options.election_timeout);
  auto survey = co_await client.survey(Damage::Part::state);
  if (!survey) survey = DonorClient::Survey{.refusals = {survey.error().message}};
  for (const DonorClient::Peer& donor : survey->donors) {
    const Result<> fetched = co_await client.fetch_state(donor);
    if (fetched) co_return std::nullopt;
    std::ignore = co_await async::run_on(ground_.world.storage_lane, [this] {
      return DataFiles(ground_.world.storage, ground_.options).remove_spare();
    });
    if (client.is_disk_at_fault()) {
      co_return Obstacle{
          ", and a copy cannot be stored: " + fetched.error().message,
          "make room, or replace this card; see: tripod disk usage " + ground_.options.name};
    }
    survey->refusals.push_back(std::format("{}: {}", donor.name, fetched.error().message));
  }
  std::string why = ", and no other member gives a whole copy";
  if (!survey->refusals.empty()) why += std::format(" ({})", join(survey->refusals, "; "));
  co_return Obstacle{std::move(why),
                     "switch the other boards on, and do not reboot this one. If none has a whole "
                     "copy, save what kubectl still shows, then: tripod restore BACKUP"};
}

void Scrubber::report(const Damage& damage) {
  if (damage.stage == Damage::Stage::healed) {
    reported_.erase(damage.part);
  } else if (std::exchange(reported_[damage.part], damage.detail) != damage.detail) {
    ground_.log.error("the scrub has found damage", LogField("what", damage.detail));
  }
  ground_.options.healing.hooks->report(damage);
}

void Scrubber::after_stop() {
  if (!is_log_damaged_) return;
  if (const Result<> rewritten = rewrite_log(); !rewritten)
    ground_.log.error("cannot rewrite the log", LogField("why", rewritten.error().message));
}

/// This process has forgotten nothing if the state has the applied entries, and Raft has the rest.
std::optional<raft::PersistBatch> Scrubber::log_in_memory() const {
  const Store& store = *ground_.store;
  const raft::Raft& core = member_.consensus.replica().raft();
  const raft::Status status = core.status();
  const raft::LogIndex applied{store.applied_index()};
  raft::PersistBatch batch;
  batch.hard_state = {status.term, status.vote, status.committed};
  batch.conf_state = status.conf_state;
  batch.reset = {applied, {store.applied_term()}};
  batch.entries = core.cached_entries(applied.next());
  if (applied.value + batch.entries.size() != status.last.index.value) return std::nullopt;
  return batch;
}

Result<> Scrubber::rewrite_log() {
  Store& store = *ground_.store;
  while (!store.go_on(1)) continue;
  const std::optional<raft::PersistBatch> batch = log_in_memory();
  if (!batch) return fail(ErrorCode::unavailable, "some entries are only on the disk");
  store.db().begin();
  store.commit();
  TRY(store.db().make_durable());
  member_.consensus.replica().close_log();
  return DataFiles(ground_.world.storage, ground_.options)
      .rewrite_log({.cluster = ground_.origin.cluster, .member = {ground_.self()}}, *batch);
}

}  // namespace tripod::etcd::repair
