#include "firmware/etcd/server/upkeep/housekeeper.h"

#include <algorithm>
#include <format>

#include "firmware/protocol/faults.h"

namespace tripod::etcd {
namespace {

constexpr std::size_t mark_bytes = 1024 * 1024;

/// A reader stands in the way, or the disk is full: nothing that was moved is lost, and nothing of
/// the log goes before all of it was.
bool may_be_tried_again(const Error& error) {
  return error == ErrorCode::unavailable || error == ErrorCode::no_space;
}

}  // namespace

Result<std::unique_ptr<Housekeeper>> Housekeeper::open(const os::World& world,
                                                       const Options& options,
                                                       const std::string& path, Store& store,
                                                       Replica& replica,
                                                       metrics::Registry& metrics) {
  auto checkpointer = TRY(open_checkpointer(store.db(), path));
  return std::unique_ptr<Housekeeper>(
      new Housekeeper(world, options, store, replica, metrics, std::move(checkpointer)));
}

Result<sqlite::Database> Housekeeper::open_checkpointer(const StateDb& db,
                                                        const std::string& path) {
  sqlite::Options database;
  database.scratch = db.scratch();
  database.synchronous = sqlite::Synchronous::normal;
  database.cache_kib = 64;
  database.checkpoint_wal_pages = 0;
  database.exclusive = false;
  database.create = false;
  return sqlite::Database::open(path, database);
}

Housekeeper::Housekeeper(const os::World& world, const Options& options, Store& store,
                         Replica& replica, metrics::Registry& metrics,
                         sqlite::Database checkpointer)
    : world_(world),
      options_(options),
      log_(world.log, "etcd.state"),
      store_(store),
      replica_(replica),
      checkpointer_(std::make_unique<sqlite::Database>(std::move(checkpointer))),
      committed_index_(store.applied_index()),
      commit_seconds_(metrics.histogram("etcd_disk_backend_commit_duration_seconds",
                                        "The latency distributions of commit called by backend.",
                                        {0.001, 0.002, 0.004, 0.008, 0.016, 0.032, 0.064, 0.128,
                                         0.256, 0.512, 1.024, 2.048, 4.096, 8.192})),
      disk_free_(metrics.gauge("tripod_disk_free_bytes",
                               "Free bytes on the file system that holds the member's data.")) {}

void Housekeeper::start() {
  look_at_disk();
  preallocate_wal();
  compact();
  add_sums();
}

void Housekeeper::add_sums() {
  sums_timer_.reset();
  if (stopped_ || paused_ || !store_.db().lacks_sums()) return;
  if (!resting_) {
    store_.db().add_sums(sums_per_slice);
    commit_if_busy();
    if (!store_.db().lacks_sums()) log_.info("every row of the state has its checksum now");
  }
  sums_timer_ = world_.clock.call_at(world_.clock.now() + sums_pause, [this] { add_sums(); });
}

void Housekeeper::after_apply() {
  commit_for_waiters();
  if (std::exchange(rest_wanted_, false)) rest();
  commit_if_busy();
  if (store_.space().compacting() && !compact_timer_) compact();
}

/// A hash or a snapshot commits, and no write may follow that.
bool Housekeeper::has_unflushed_writes() const {
  return store_.db().in_transaction() || bytes_since_checkpoint_ > 0;
}

void Housekeeper::commit_if_busy() {
  const std::size_t bytes = store_.db().uncommitted_bytes();
  bytes_before_interval_ = std::min(bytes_before_interval_, bytes);
  if (bytes - bytes_before_interval_ >= options_.state_commit_bytes) commit();
  if (commit_timer_ || stopped_ || paused_ || !has_unflushed_writes()) return;
  commit_timer_ = world_.clock.call_at(world_.clock.now() + options_.state_commit_interval,
                                       [this] { end_interval(); });
}

void Housekeeper::end_interval() {
  commit_timer_.reset();
  StateDb& db = store_.db();
  db.release_memory();
  store_.watches().expire_recent();
  if (!has_unflushed_writes()) return;
  bytes_before_interval_ = db.uncommitted_bytes();
  if (world_.clock.now() - checkpointed_at_ >= options_.state_flush_interval ||
      db.cache_bytes() >= options_.state_dirty_bytes_max ||
      db.uncommitted_bytes() >= options_.state_replay_bytes_max)
    flush();
  commit_if_busy();
}

/// SQLite would write the pages that compaction has freed, unless they are cut off first.
void Housekeeper::flush() {
  if (stopped_ || paused_ || vacuum_timer_ || flushing_) return;
  const bool is_disk_full = no_space_ && disk_free_bytes_ < 3 * options_.state_dirty_bytes_max;
  if (is_disk_full && store_.db().cache_bytes() < options_.state_dirty_bytes_max) return;
  flushing_ = true;
  checkpointed_at_ = world_.clock.now();  // one that fails is not repeated at once
  vacuum_bytes_left_ = std::min(store_.db().free_bytes(), free_bytes_kept);
  vacuum_waiters_.emplace_back([this] {
    discard_wal();
    flush_observers_.notify();
  });
  vacuum_soon({});
}

bool Housekeeper::is_worth_flushing() const {
  return has_unflushed_writes() &&
         world_.clock.now() - checkpointed_at_ >= options_.state_flush_interval / 8;
}

/// The kernel has not written the WAL yet, and never does if it is truncated now.
void Housekeeper::discard_wal() {
  const bool is_moved = !stopped_ && !paused_ && !checkpointing_ && !resting_ && wal_is_moved_;
  if (!is_moved || no_space_ || store_.db().in_transaction()) return;
  if (auto done = store_.db().make_durable(); !done && !may_be_tried_again(done.error()))
    store_.db().fail_fatally(wrap("truncating the WAL", done.error()).error());
  preallocate_wal();
}

/// So that the open transaction can be committed even if something else fills the disk.
void Housekeeper::preallocate_wal() {
  const std::size_t bytes = options_.state_dirty_bytes_max + options_.state_commit_bytes;
  run_on_lane([&storage = world_.storage, path = checkpointer_->path() + "-scratch",
               bytes] { storage.preallocate(path, bytes); },
              [] {});
}

void Housekeeper::commit() {
  if (stopped_ || paused_ || store_.applying() || !store_.db().in_transaction()) return;
  if (replica_.ahead_of_log()) return wait_for_log();
  const MonotonicTime started = world_.clock.now();
  bytes_since_checkpoint_ += store_.db().uncommitted_bytes() + 8192;
  store_.commit();
  bytes_before_interval_ = 0;
  wal_is_moved_ = false;
  committed_index_ = store_.applied_index();
  commit_seconds_.observe(std::chrono::duration<double>(world_.clock.now() - started).count());
  if (bytes_since_checkpoint_ >= options_.wal_bytes_max / 2) checkpoint();
}

void Housekeeper::wait_for_log() {
  if (std::exchange(waits_for_log_, true)) return;
  replica_.when_logged([this] {
    waits_for_log_ = false;
    if (std::exchange(rest_wanted_, false)) rest();
    commit();
    commit_for_waiters();
  });
}

async::Oneshot<void> Housekeeper::committed() {
  async::Oneshot<void> done;
  commit_waiters_.push_back(done);
  commit_for_waiters();
  return done;
}

void Housekeeper::commit_for_waiters() {
  if (commit_waiters_.empty() || store_.applying()) return;  // after_apply() calls again
  if (replica_.ahead_of_log()) return wait_for_log();
  commit();
  for (auto& done : std::exchange(commit_waiters_, {})) done.set();
}

// --- compaction ---

void Housekeeper::compact() {
  compact_timer_.reset();
  if (stopped_ || paused_) return;
  if (!store_.space().compacting()) {
    compacted();
    return;
  }
  if (!resting_) compact_slice();
  commit_if_busy();
  compact_timer_ =
      world_.clock.call_at(world_.clock.now() + compaction_pause, [this] { compact(); });
}

void Housekeeper::compact_slice() {
  const MonotonicTime end = world_.clock.now() + compaction_slice;
  std::size_t left = options_.compaction_slice_work_max;
  while (left > 0) {
    const std::size_t step = std::min(left, compaction_work_per_step);
    if (store_.space().compact_some(step) || world_.clock.now() >= end) return;
    left -= step;
  }
}

void Housekeeper::compacted() {
  for (auto& done : std::exchange(compaction_waiters_, {})) done();
  const std::int64_t free = store_.db().free_bytes();
  if (free <= free_bytes_kept || free <= store_.db().size_bytes() / 4) {
    // Now there is the least history to write.
    if (world_.clock.now() - checkpointed_at_ >= options_.state_flush_interval * 3 / 4) flush();
    return;
  }
  flushing_ = false;
  vacuum_bytes_left_ = std::max(vacuum_bytes_left_, free / 2);
  if (!vacuum_timer_) vacuum_soon(vacuum_pause);
}

void Housekeeper::when_compacted(std::function<void()> done) {
  compaction_waiters_.push_back(std::move(done));
  if (!compact_timer_) {
    compact_timer_ = world_.clock.call_at(world_.clock.now(), [this] { compact(); });
  }
}

// --- free pages ---

void Housekeeper::vacuum_soon(Duration pause) {
  vacuum_timer_ = world_.clock.call_at(world_.clock.now() + pause, [this] { vacuum(); });
}

void Housekeeper::defragment(std::function<void()> done) {
  vacuum_waiters_.push_back(std::move(done));
  flushing_ = false;  // this may be too much for one transaction
  vacuum_bytes_left_ = std::max(vacuum_bytes_left_, store_.db().free_bytes());
  if (!vacuum_timer_) vacuum_soon({});
}

void Housekeeper::vacuum() {
  vacuum_timer_.reset();
  if (stopped_ || paused_) return;
  if (vacuum_bytes_left_ > 0 && store_.db().free_bytes() > 0) {
    if (!resting_) {
      const std::int64_t pages = vacuum_bytes_left_ / store_.db().page_bytes() + 1;
      store_.db().vacuum(static_cast<int>(std::min<std::int64_t>(pages, vacuum_pages_per_slice)));
      vacuum_bytes_left_ -= vacuum_pages_per_slice * store_.db().page_bytes();
      if (!flushing_) commit_if_busy();
    }
    vacuum_soon(vacuum_pause);
    return;
  }
  vacuum_bytes_left_ = 0;
  if (std::exchange(flushing_, false)) {
    commit();
    checkpoint();  // beside the applies, so that rest() has next to nothing left
  }
  std::ranges::move(std::exchange(vacuum_waiters_, {}), std::back_inserter(rest_waiters_));
  rest();
}

// --- checkpoints and the log ---

void Housekeeper::run_on_lane(os::Callback work, os::Callback done) {
  ++lane_jobs_;
  world_.storage_lane.run(std::move(work), [this, done = std::move(done)]() mutable {
    --lane_jobs_;
    done();
    if ((stopped_ || paused_) && lane_jobs_ == 0) lane_idle_.set();
  });
}

void Housekeeper::checkpoint() {
  if (resting_ || paused_ || std::exchange(checkpointing_, true)) return;
  bytes_since_checkpoint_ = 0;
  auto counts = std::make_shared<Result<sqlite::CheckpointCounts>>();
  run_on_lane([database = checkpointer_.get(),
               counts] { *counts = database->checkpoint(sqlite::Checkpoint::passive); },
              [this, counts, applied = committed_index_] {
                checkpointing_ = false;
                checkpointed(applied, std::move(*counts));
              });
}

void Housekeeper::watch_failures(const Result<sqlite::CheckpointCounts>& counts) {
  if (!counts && !may_be_tried_again(counts.error())) {
    store_.db().fail_fatally(wrap("checkpoint", counts.error()).error());
  }
  const bool failed = !counts;
  if (std::exchange(checkpoints_fail_, failed) == failed) return;
  log_.set_fault(protocol::faults::etcd_upkeep, failed ? counts.error().message : "",
                 "the checkpoint");
  if (!failed) {
    log_.info("checkpoints succeed again");
  } else {
    log_.warn("a checkpoint failed and is tried again, the files grow meanwhile",
              LogField("reason", counts.error().to_string()));
  }
}

void Housekeeper::checkpointed(std::uint64_t applied, Result<sqlite::CheckpointCounts> counts) {
  watch_failures(counts);
  // A part still helps; but only a whole one says that the commit of `applied` is durable.
  if (counts && counts->checkpointed_pages == counts->wal_pages) truncate_log(applied);
  const std::int64_t wal_bytes = counts ? counts->wal_pages * store_.db().page_bytes() : 0;
  const bool large = wal_bytes > static_cast<std::int64_t>(options_.wal_bytes_max);
  if (large || !rest_waiters_.empty()) rest();
}

void Housekeeper::rest() {
  // A checkpoint under way calls again when it is done.
  if (stopped_ || paused_ || resting_ || checkpointing_) return;
  rest_wanted_ = store_.applying() || replica_.ahead_of_log();  // a commit holds neither
  if (replica_.ahead_of_log()) wait_for_log();
  if (rest_wanted_) return;
  resting_ = true;
  replica_.hold_applies();
  commit();
  bytes_since_checkpoint_ = 0;
  auto counts = std::make_shared<Result<sqlite::CheckpointCounts>>();
  run_on_lane([database = checkpointer_.get(),
               counts] { *counts = database->checkpoint(sqlite::Checkpoint::passive); },
              [this, counts, applied = committed_index_] { rested(applied, std::move(*counts)); });
}

void Housekeeper::rested(std::uint64_t applied, Result<sqlite::CheckpointCounts> counts) {
  resting_ = false;
  replica_.release_applies();
  watch_failures(counts);
  const bool is_whole = counts && counts->checkpointed_pages == counts->wal_pages;
  wal_is_moved_ = is_whole && bytes_since_checkpoint_ == 0;
  if (is_whole) truncate_log(applied);
  for (auto& done : std::exchange(rest_waiters_, {})) done();
}

void Housekeeper::count_entry(std::uint64_t index, std::size_t bytes) {
  bytes_since_mark_ += bytes;
  if (bytes_since_mark_ < mark_bytes) return;
  bytes_since_mark_ = 0;
  log_marks_.push_back(index);
  const std::size_t wanted = std::max(options_.log_bytes_kept, options_.log_bytes_max) / mark_bytes;
  if (log_marks_.size() > wanted) log_marks_.pop_front();
}

std::uint64_t Housekeeper::log_mark(std::size_t bytes) const {
  const std::size_t marks = bytes / mark_bytes;
  return marks == 0 || log_marks_.size() < marks ? 0 : log_marks_[log_marks_.size() - marks];
}

std::uint64_t Housekeeper::replicated() const {
  std::uint64_t least = replica_.raft().status().last.index.value;
  for (const auto& [id, progress] : replica_.raft().progress()) {
    if (progress.state == raft::Replication::snapshot) continue;
    if (world_.clock.now() - progress.last_active > follower_patience) continue;
    least = std::min(least, progress.match.value);
  }
  return least;
}

void Housekeeper::truncate_log(std::uint64_t durable) {
  checkpointed_at_ = world_.clock.now();
  if (paused_) return;
  const raft::Status status = replica_.raft().status();
  // Any member may lead next, so all keep something. Who lags further gets the state.
  std::uint64_t keep_from =
      durable > options_.log_entries_kept ? durable - options_.log_entries_kept : 0;
  std::uint64_t least = options_.log_entries_kept / 10;
  if (const std::uint64_t mark = log_mark(options_.log_bytes_kept); mark > keep_from) {
    keep_from = mark;
    least = 1;
  }
  keep_from = std::min(keep_from, replicated());
  keep_from = std::max(keep_from, log_mark(options_.log_bytes_max));
  keep_from = std::min(keep_from, durable);
  if (log_wanted_from) keep_from = std::min(keep_from, log_wanted_from().value_or(keep_from));
  // Not for a few entries: each cut is a write.
  if (keep_from < status.first.value + least) return;
  log_.info("cutting the log", LogField("from", status.first.value), LogField("to", keep_from));
  replica_.step(raft::Compact{{keep_from}});
}

// --- the disk ---

void Housekeeper::look_at_disk() {
  auto free = std::make_shared<Result<std::uint64_t>>(0);
  run_on_lane([this, free] { *free = world_.storage.free_bytes(options_.data_dir); },
              [this, free] {
                if (stopped_) return;
                // A member that only listens would not notice by itself.
                if (!*free && free->error() == ErrorCode::denied) {
                  fatal("etcd: " + free->error().message);
                }
                if (*free) {
                  disk_free_bytes_ = **free;
                  disk_free_.set(static_cast<double>(**free));
                }
                const bool full = *free && **free < options_.disk_reserve_bytes;
                if (full != no_space_) {
                  no_space_ = full;
                  if (full) {
                    log_.error("the disk is nearly full, writes are refused",
                               LogField("free-bytes", **free),
                               LogField("reserve-bytes", options_.disk_reserve_bytes));
                  } else {
                    log_.info("the disk has room again");
                  }
                }
                disk_timer_ = world_.clock.call_at(world_.clock.now() + disk_interval,
                                                   [this] { look_at_disk(); });
              });
}

Task<void> Housekeeper::pause() {
  commit();
  paused_ = true;
  commit_timer_.reset();
  compact_timer_.reset();
  vacuum_timer_.reset();
  sums_timer_.reset();
  lane_idle_ = {};
  if (lane_jobs_ > 0) co_await lane_idle_.uncancellable();
  checkpointer_.reset();
}

Result<> Housekeeper::resume(const std::string& path) {
  CHECK(paused_);
  auto checkpointer = TRY(open_checkpointer(store_.db(), path));
  checkpointer_ = std::make_unique<sqlite::Database>(std::move(checkpointer));
  paused_ = false;
  bytes_since_checkpoint_ = 0;
  committed_index_ = store_.applied_index();
  lane_idle_ = {};
  preallocate_wal();
  compact();
  add_sums();
  if (!vacuum_waiters_.empty()) vacuum_soon({});
  if (!rest_waiters_.empty()) rest();
  return {};
}

Task<void> Housekeeper::stop() {
  async::Oneshot<void> logged = committed();
  co_await logged.uncancellable();
  commit_timer_.reset();
  compact_timer_.reset();
  disk_timer_.reset();
  vacuum_timer_.reset();
  sums_timer_.reset();
  compaction_waiters_.clear();
  vacuum_waiters_.clear();
  rest_waiters_.clear();
  commit();
  stopped_ = true;
  lane_idle_ = {};
  if (lane_jobs_ > 0) co_await lane_idle_.uncancellable();
}

}  // namespace tripod::etcd
