#include "firmware/storage/volume.h"

#include <algorithm>
#include <format>

#include "firmware/kube/replicated_volumes.h"
#include "firmware/storage/health.h"
#include "firmware/storage/placement.h"
#include "platform/async/child_scope.h"

namespace tripod::storage {
namespace {

using std::chrono::seconds;
using LinkState = os::ReplicaState::Link;

constexpr Duration idle_period = seconds(30);
constexpr Duration busy_period = seconds(2);
constexpr Duration retry_delay = seconds(1);
constexpr Duration failure_delay = seconds(10);
constexpr Duration acquire_timeout = seconds(20);
/// Each board's head start on the next one, when a replica is wanted.
constexpr Duration turn_length = seconds(4);
/// A replica that is up and takes longer to answer is of release 0.3.0, or cannot use its disk.
constexpr Duration replica_answer_timeout = seconds(60);
constexpr int resyncs_max = 2;
constexpr int disk_failures_max = 3;
constexpr Duration disk_failure_memory = std::chrono::hours(1);
constexpr int failed_handshakes_max = 10;
constexpr std::int64_t first_minor = 700;  // the low ones are for resources that are made by hand

Task<void> store_outcome(Task<Result<std::string>> task, Result<std::string>* outcome) {
  *outcome = co_await std::move(task);
}

bool is_one_of(const Step& step, std::initializer_list<Verb> verbs) {
  const Verb* verb = std::get_if<Verb>(&step);
  return verb != nullptr && std::ranges::contains(verbs, *verb);
}

}  // namespace

Volume::Volume(Context& context, std::string name) : context_(context), name_(std::move(name)) {
  for (const std::string& uid : context_.replicas.users(name_)) users_[uid] = Use::granted;
}

Task<void> Volume::run() {
  async::ChildScope jobs(co_await async::current_scope());
  jobs_ = &jobs;
  while (!jobs.cancelled() && !retired_) {
    const Result<Duration> delay = co_await sync();
    if (!delay) report(failure_, std::unexpected(delay.error()));
    if (delay != Duration::zero())
      std::ignore = co_await async::with_timeout(context_.world.clock, delay.value_or(retry_delay),
                                                 woken_.wait());
  }
  jobs.cancel();
  co_await jobs.join();
}

Task<Result<Duration>> Volume::sync() {
  cleans_up_ = false;
  if (folder_.empty()) CO_TRY(co_await load());
  if (context_.history.empty()) {
    CO_TRY(co_await observe(0));
    if (saved_) mark_if_dropped(*saved_);
    co_return idle_period;
  }
  const auto [version, record] = context_.records.get(name_);
  const Copy* own = record ? record->copy_of(context_.options.board) : nullptr;
  const bool was_busy = file_system_busy_;  // then what is observed may be from before its end
  CO_TRY(co_await observe(own == nullptr ? 0 : own->id));
  if (context_.records.get(name_).version != version) co_return Duration::zero();
  if (!local_.mounted) evict_revoked();
  if (version == 0) co_return (co_await retire()).transform([] { return Duration::zero(); });
  if (!record) co_return fail(ErrorCode::unsupported, "its record in etcd has an unknown format");

  mark_if_dropped(*record);
  cancel_impossible_repair(*record);
  if (record->check_for(context_.options.board) == nullptr) header_before_stop_.reset();
  View view = view_of(*record, version);
  view.file_system_busy = was_busy;
  Step step = next_step(*record, view);
  cleans_up_ = is_one_of(step, {Verb::prune, Verb::end_transfer});
  const auto job = next_file_system_job(*record, view);
  set_usable(is_usable(*record, view) && job != Verb::unmount);
  if (!job && !was_busy) report(file_system_failure_, {});
  if (!local_.failed && !is_rolled_back(*record, view) &&
      !is_one_of(step, {Verb::stop, Verb::prune, Verb::keep}))
    CO_TRY(co_await save(*record));
  if (job && context_.world.clock.now() >= file_system_retry_at_) {
    file_system_busy_ = true;
    jobs_->spawn(run_file_system_job(job_of(*job, *record)));
  }
  if (!std::holds_alternative<Wait>(step))
    co_return co_await take_step(std::move(step), *record, version, std::move(view));
  last_verb_.reset();
  report(failure_, {});
  const bool is_idle = record->replica_current && !job && !replica_answer_due_;
  co_return is_idle ? idle_period : busy_period;
}

Task<Result<Duration>> Volume::take_step(Step step, Record record, etcd::Revision version,
                                         View view) {
  if (!std::holds_alternative<Verb>(step))
    co_return co_await write(std::move(step), std::move(record), version);
  const Verb verb = std::get<Verb>(step);
  os::Clock& clock = context_.world.clock;
  if (last_verb_ == verb && clock.now() < repeat_at_) co_return repeat_at_ - clock.now();
  if (verb == Verb::inspect) {
    report(failure_, co_await inspect(record, version));
  } else if (verb == Verb::keep) {
    const std::optional<KeptCopy> copy = copy_to_keep(record, view);
    CHECK(copy.has_value());
    report(failure_, co_await keep(*copy, record.claim));
  } else {
    // Ending held writes begins a generation, as if this copy had gone on alone.
    if (verb == Verb::stop && local_.suspended && !local_.failed &&
        record.check_for(view.self) != nullptr && co_await inspect(record, version))
      header_before_stop_ = inspection_->header;
    report(failure_, co_await perform(verb, record));
  }
  const bool is_repeated = std::exchange(last_verb_, verb) == verb;
  repeat_at_ = clock.now() + (failure_ && is_repeated ? failure_delay : retry_delay);
  // A failed attach is followed by a stop, which succeeds.
  if (failure_ && verb == Verb::attach) CO_TRY(co_await async::sleep_for(clock, failure_delay));
  co_return Duration::zero();
}

Task<Result<Duration>> Volume::write(Step step, Record record, etcd::Revision version) {
  last_verb_.reset();
  report(failure_, {});
  const Record* next = std::get_if<Record>(&step);
  has_open_write_ = true;
  const Result<> written = co_await (next ? context_.records.replace(name_, version, *next)
                                          : context_.records.erase(name_, version, record.index));
  has_open_write_ = !written;
  if (!written) co_return retry_delay;
  if (next == nullptr) co_return Duration::zero();
  if (next->session != record.session || next->replica_current != record.replica_current) {
    context_.log.info("copies recorded", LogField("claim", next->claim),
                      LogField("session", next->session), LogField("primary", next->primary.board),
                      LogField(next->replica_current ? "current" : "stale", next->replica.board));
  }
  if (next->verified_at != record.verified_at) {
    context_.log.info("copies compared", LogField("claim", next->claim),
                      LogField("differing-bytes", next->differing_bytes));
  }
  co_return Duration::zero();
}

Task<Result<>> Volume::observe(std::int64_t copy) {
  const auto observed = CO_TRY(co_await async::run_on(
      context_.replicas.lane(), [&] { return context_.replicas.observe(name_, copy); }));
  const os::ReplicaState before = std::exchange(local_, observed);
  if (before.device_bytes != local_.device_bytes) context_.changed.notify();
  if (local_.failed && !before.failed && !local_.attachment.empty()) {
    failed_again_ = failed_copy_ == local_.attached_copy;
    failed_copy_ = local_.attached_copy;
    context_.report_failure(name_, "the disk has reported an error");
  }
  if (local_.file_system_stopped && !before.file_system_stopped)
    context_.report_failure(name_, "its file system has stopped after an error; its pods restart");
  if (!local_.primary) damaged_.reset();
  co_return Result<>();
}

Task<Result<>> Volume::load() {
  std::string folder;
  const auto text = co_await async::run_on(context_.replicas.lane(), [&] {
    folder = context_.replicas.folder_of(name_);
    return context_.world.storage.read_file(folder + "/record.json", 64 << 10);
  });
  if (!text && text.error() != ErrorCode::not_found) co_return std::unexpected(text.error());
  saved_ = decode(text.value_or(""));
  folder_ = std::move(folder);
  co_return Result<>();
}

/// Before a holder acts on a record, so that a restored etcd can be corrected.
Task<Result<>> Volume::save(Record record) {
  record.mounted = false;
  if (!local_.exists || record.history != context_.history || (has_saved_ && saved_ == record))
    co_return Result<>();
  CO_TRY(co_await async::run_on(context_.replicas.lane(), [&] {
    return context_.replicas.save_record(name_, encode(record));
  }));
  saved_ = std::move(record);
  has_saved_ = true;
  co_return Result<>();
}

/// Only a record that says so deletes data. The lack of one may be an accident.
Task<Result<>> Volume::retire() {
  if (local_.active) CO_TRY(co_await perform(Verb::stop, {}));
  if (local_.other_bytes > 0) {
    CO_TRY(co_await perform(Verb::set_aside, {}));
    context_.log.warn("a copy belongs to no volume; it is kept in replicated-orphans",
                      LogField("volume", name_));
  }
  folder_.clear();
  retired_ = context_.records.get(name_).version == 0;
  co_return Result<>();
}

Task<Result<>> Volume::perform(Verb verb, Record record) {
  if (verb == Verb::stop) {
    set_usable(false);
    evict_revoked();
    if (file_system_job_ != nullptr) file_system_job_->cancel();
  }
  const bool reconnects = verb == Verb::connect && local_.session == record.session;
  const Result<std::string> done = co_await run_job(&context_, job_of(verb, record));
  const bool sets_up =
      verb == Verb::attach || verb == Verb::create_blank || verb == Verb::create_zeroed;
  if (done ? local_.failed && !local_.attachment.empty() : sets_up) count_disk_failure();
  if (!done) co_return std::unexpected(done.error());
  if (reconnects) ++failed_handshakes_;
  if (verb == Verb::verify) {
    verified_ = {record.session, record.verify_at};
    // A comparison that a bad sector has ended would meet it again.
    verify_again_at_ = context_.world.clock.now() + context_.options.verify_interval / 7;
  }
  co_return Result<>();
}

Task<Result<>> Volume::inspect(Record record, etcd::Revision version) {
  Result<os::CopyHeader> header = header_before_stop_.value_or(os::CopyHeader());
  if (!header_before_stop_)
    header =
        co_await inspect_copy(&context_, name_, copy_to_inspect(record, context_.options.board));
  if (!header) {
    count_disk_failure();
    co_return std::unexpected(header.error());
  }
  inspection_ = {version, local_.attachment, *header};
  co_return Result<>();
}

Task<Result<>> Volume::keep(KeptCopy copy, std::string claim) {
  CO_TRY(co_await run_job(
      &context_,
      {.verb = Verb::keep, .volume = name_, .copy = copy.id, .source = std::string(copy.reason)}));
  context_.log.warn("a copy has other data than the primary; it is kept in replicated-orphans",
                    LogField("claim", claim), LogField("reason", copy.reason));
  co_return Result<>();
}

void Volume::mark_if_dropped(const Record& record) {
  const Copy* own = record.copy_of(context_.options.board);
  if (own == nullptr || !is_dropped(local_) || own->attachment != local_.attachment ||
      marked_attachment_ == local_.attachment)
    return;
  marked_attachment_ = local_.attachment;
  jobs_->spawn(mark_dropped(local_.attachment));
}

/// Until it succeeds, or the record has moved on.
Task<void> Volume::mark_dropped(std::string attachment) {
  const os::ReplicaJob job{.verb = Verb::mark_dropped, .volume = name_, .source = attachment};
  for (bool is_first = true; local_.attachment == attachment || is_first; is_first = false) {
    const Result<std::string> marked = co_await run_job(&context_, job);
    if (marked) {
      co_return context_.log.warn("the kernel has dropped the disk; the copy is marked",
                                  LogField("volume", name_));
    }
    if (is_first) {
      context_.log.error("the kernel has dropped the disk, and the copy cannot be marked",
                         LogField("volume", name_), LogField("error", marked.error().message));
    }
    if (!co_await async::sleep_for(context_.world.clock, retry_delay)) co_return;
  }
}

void Volume::cancel_impossible_repair(const Record& record) {
  if (repair_.state != Repair::State::running || file_system_busy_) return;
  if (record.primary.board != context_.options.board)
    repair_ = {Repair::State::failed, "the volume has moved to " + record.primary.board};
}

void Volume::count_disk_failure() {
  ++disk_failures_;
  disk_failed_at_ = context_.world.clock.now();
}

Task<void> Volume::run_file_system_job(os::ReplicaJob job) {
  async::ChildScope scope(co_await async::current_scope());
  file_system_job_ = &scope;
  Result<std::string> outcome;
  scope.spawn(store_outcome(run_job(&context_, job), &outcome));
  co_await scope.join();
  file_system_job_ = nullptr;
  file_system_busy_ = false;
  report(file_system_failure_, outcome.transform([](const std::string&) {}));
  if ((job.verb == Verb::mount || job.verb == Verb::repair) &&
      (outcome || outcome.error() == ErrorCode::corrupt))
    damaged_ = !outcome;
  if (job.verb == Verb::mount && outcome && repair_.state == Repair::State::running)
    repair_ = {Repair::State::failed, "a pod has mounted it meanwhile"};
  if (job.verb == Verb::repair) {
    repair_ = outcome ? Repair{Repair::State::succeeded, *outcome}
                      : Repair{Repair::State::failed, outcome.error().message};
  }
  // Each attempt to format may write the whole volume.
  file_system_failures_ =
      file_system_failure_ ? std::min(file_system_failures_ + 1, job.verb == Verb::format ? 14 : 4)
                           : 0;
  file_system_retry_at_ =
      context_.world.clock.now() + failure_delay * ((1 << file_system_failures_) / 2);
  wake();
}

os::ReplicaJob Volume::job_of(Verb verb, const Record& record) const {
  const std::string& self = context_.options.board;
  const Copy* own = record.phase == Phase::deleting ? nullptr : record.copy_of(self);
  const Copy& peer = own == &record.primary ? record.replica : record.primary;
  return {.verb = verb,
          .volume = name_,
          .copy = own == nullptr ? 0 : own->id,
          .minor = first_minor + record.index,
          .session = record.session,
          .bytes = static_cast<std::int64_t>(verb == Verb::reserve ? record.requested_bytes
                                                                   : record.size_bytes),
          .generation = record.primary.id,
          .port = kube::replicated::first_port + record.index,
          .resync_mib_per_second = context_.options.resync_mib_per_second,
          .own_ip = context_.addresses[self],
          .peer_ip = context_.addresses[peer.board],
          .secret = verb == Verb::connect ? record.secret : "",
          .source = record.source};
}

View Volume::view_of(const Record& record, etcd::Revision version) {
  if (local_.session != record.session || local_.link >= LinkState::syncing) failed_handshakes_ = 0;
  if ((local_.link == LinkState::in_sync && !local_.failed) ||
      context_.world.clock.now() > disk_failed_at_ + disk_failure_memory)
    disk_failures_ = 0;
  const auto resyncs = std::ranges::count_if(context_.volumes, [this](const auto& entry) {
    return entry.first != name_ && entry.second->local().link == LinkState::syncing;
  });
  const bool wanted = !shuts_down_ && std::ranges::any_of(users_, [](const auto& user) {
    return user.second != Use::revoked;
  });
  const bool is_inspected = inspection_ && inspection_->version == version &&
                            inspection_->attachment == local_.attachment;
  return {.self = context_.options.board,
          .local = local_,
          .boards = context_.boards,
          .history = context_.history,
          .saved = saved_,
          .wanted = wanted,
          .transfers = transfers_,
          .has_turn = has_turn(record),
          // What is left to do for a consistent copy is usually little.
          .may_resync = resyncs < resyncs_max || local_.consistent || wanted,
          .keeps_failing = disk_failures_ >= disk_failures_max,
          .handshake_fails = failed_handshakes_ >= failed_handshakes_max,
          .header = is_inspected ? std::optional(inspection_->header) : std::nullopt,
          .replica_is_silent = replica_is_silent(record),
          .has_open_write = has_open_write_,
          .failed_copy = failed_copy_,
          .failed_again = failed_again_,
          .repairs = repair_.state == Repair::State::running && !shuts_down_,
          .damaged = damaged_,
          .verification = verification_of(record)};
}

View::Verification Volume::verification_of(const Record& record) {
  if (verified_ != std::pair(record.session, record.verify_at) || local_.link != LinkState::in_sync)
    verified_.reset();
  const auto is_busy = [](const auto& entry) {
    const Volume& volume = *entry.second;
    return volume.transfers_ || volume.local_.verifying || volume.local_.link == LinkState::syncing;
  };
  const WallTime now = context_.world.clock.wall_now();
  return {.interval_s = std::chrono::ceil<seconds>(context_.options.verify_interval).count(),
          .now_s = std::chrono::floor<seconds>(now.time_since_epoch()).count(),
          .has_turn = context_.world.clock.now() >= verify_again_at_ &&
                      std::ranges::none_of(context_.volumes, is_busy),
          .has_begun = verified_.has_value()};
}

bool Volume::replica_is_silent(const Record& record) {
  std::vector<std::string> awaited = record.awaited_boards();
  if (record.primary_lost && record.has_successor())
    awaited.push_back((record.replica_current ? record.replica : record.previous).board);
  std::erase_if(awaited, [this](const std::string& board) {
    return context_.gone.contains(board) || !context_.boards.contains(board);
  });
  const auto is_up = [this](const std::string& board) {
    return presence_of(context_.boards, board) == Presence::up;
  };
  if (awaited.empty() || !std::ranges::all_of(awaited, is_up)) {
    replica_answer_due_.reset();
    return awaited.empty();
  }
  const MonotonicTime now = context_.world.clock.now();
  if (!replica_answer_due_) replica_answer_due_ = now + replica_answer_timeout;
  return now >= *replica_answer_due_;
}

bool Volume::has_turn(const Record& record) {
  if (!has_vacancy(record, context_.boards)) {
    vacant_since_.reset();
    return false;
  }
  const MonotonicTime now = context_.world.clock.now();
  if (!vacant_since_) vacant_since_ = now;
  const std::vector<std::string> boards = replica_candidates(context_, record);
  return now >= *vacant_since_ + turn_length * (std::ranges::find(boards, context_.options.board) -
                                                boards.begin());
}

void Volume::set_usable(bool usable) {
  if (std::exchange(usable_, usable) || !usable) return;
  now_usable_.notify();
  for (const auto& [uid, use] : users_)
    if (use == Use::waiting) context_.pods.retry_mount(uid);
}

/// Pods that got the folder must not go on, or restart their containers, without it.
void Volume::evict_revoked() {
  if (shuts_down_) return;
  for (auto& [uid, use] : users_) {
    if (use == Use::waiting) continue;
    use = Use::revoked;
    context_.pods.evict(uid, std::format("Volume {} is no longer available on this node.", name_));
  }
}

void Volume::report(std::optional<Error>& last, const Result<>& outcome) {
  if (outcome) return last.reset();
  if (outcome.error() == ErrorCode::cancelled || (last && last->message == outcome.error().message))
    return;
  last = outcome.error();
  context_.log.warn("a step failed", LogField("volume", name_), LogField("error", last->message));
  context_.changed.notify();
}

std::string Volume::why_unusable() const {
  if (const auto& error = failure()) return error->message;
  const std::optional<Record> record = context_.records.get(name_).record;
  if (!record) return "its record is not known yet";
  const Health health = health_of(*record, context_.boards, context_.history);
  const std::string& self = context_.options.board;
  if (record->mounted && record->primary.board != self &&
      presence_of(context_.boards, record->primary.board) == Presence::up)
    return std::format("it is in use on {}", record->primary.board);
  if (record->copy_of(self) == nullptr && local_.spare_bytes < record->size_bytes)
    return "this board has no room for a copy";
  return health.message.empty() ? "it is being mounted" : health.message;
}

Task<Result<>> Volume::wait_until_usable() {
  while (!usable_) CO_TRY(co_await now_usable_.wait());
  co_return Result<>();
}

Task<Result<std::string>> Volume::acquire(std::string pod_uid) {
  users_.try_emplace(pod_uid, Use::waiting);
  wake();
  const Result<> waited =
      co_await async::with_timeout(context_.world.clock, acquire_timeout, wait_until_usable());
  if (!waited && waited.error() == ErrorCode::cancelled) co_return std::unexpected(waited.error());
  if (!usable_ || users_[pod_uid] == Use::revoked)
    co_return fail(ErrorCode::unavailable, why_unusable());
  CO_TRY(context_.replicas.set_user(name_, pod_uid, true));
  users_[pod_uid] = Use::granted;
  co_return context_.replicas.path_of(name_);
}

void Volume::release(const std::string& pod_uid) {
  if (users_.erase(pod_uid) == 0) return;
  std::ignore = context_.replicas.set_user(name_, pod_uid, false);
  wake();
}

void Volume::shut_down() {
  shuts_down_ = true;
  wake();
}

void Volume::begin_repair() {
  CHECK(local_.primary && !local_.mounted);
  repair_ = {Repair::State::running};
  file_system_retry_at_ = {};
  wake();
}

void Volume::set_transfers(bool transfers) {
  transfers_ = transfers;
  wake();
}

}  // namespace tripod::storage
