#include "firmware/storage/volume.h"

#include <algorithm>
#include <format>

#include "firmware/kube/replicated_volumes.h"
#include "firmware/storage/health.h"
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
constexpr int resyncs_max = 2;
constexpr int disk_failures_max = 3;
constexpr Duration disk_failure_memory = std::chrono::hours(1);
constexpr int failed_handshakes_max = 10;
constexpr std::int64_t first_minor = 700;  // the low ones are for resources that are made by hand

Task<void> store_outcome(Task<Result<>> task, Result<>* outcome) {
  *outcome = co_await std::move(task);
}

/// The boards after the primary by name, but first those that share a namespace's other volumes
/// with it: a pod's volumes can fail over only to a board that has them all.
std::vector<std::string> replica_candidates(const Context& context, const Record& record) {
  const std::string name_space = record.claim.substr(0, record.claim.find('/') + 1);
  const auto shared_count = [&](const std::string& board) {
    return std::ranges::count_if(context.records.entries(), [&](const auto& entry) {
      const std::optional<Record>& other = entry.second.record;
      return other && other->claim.starts_with(name_space) &&
             other->copy_of(record.primary.board) && other->copy_of(board);
    });
  };
  std::vector<std::string> boards;
  for (const auto& [board, presence] : context.boards)
    if (presence == Presence::up && board != record.primary.board) boards.push_back(board);
  std::ranges::sort(boards, {}, [&](const std::string& board) {
    return std::tuple(-shared_count(board), board < record.primary.board, board);
  });
  return boards;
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
  if (context_.history.empty()) co_return idle_period;
  if (folder_.empty()) CO_TRY(co_await load());
  const auto [version, record] = context_.records.get(name_);
  const Copy* own = record ? record->copy_of(context_.options.board) : nullptr;
  const bool was_busy = file_system_busy_;  // then what is observed may be from before its end
  const auto observed = CO_TRY(co_await async::run_on(context_.replicas.lane(), [&] {
    return context_.replicas.observe(name_, own == nullptr ? 0 : own->id);
  }));
  if (std::exchange(local_, observed).device_bytes != observed.device_bytes)
    context_.changed.notify();
  if (context_.records.get(name_).version != version) co_return Duration::zero();
  if (!local_.mounted) evict_revoked();
  if (version == 0) co_return (co_await retire()).transform([] { return Duration::zero(); });
  if (!record) co_return fail(ErrorCode::unsupported, "its record in etcd has an unknown format");

  View view = view_of(*record);
  view.file_system_busy = was_busy;
  const Step step = next_step(*record, view);
  const Verb* verb = std::get_if<Verb>(&step);
  const MonotonicTime now = context_.world.clock.now();
  const auto job = next_file_system_job(*record, view);
  set_usable(is_usable(*record, view) && job != Verb::unmount);
  if (!job && !was_busy) report(file_system_failure_, {});
  if (!local_.failed && !is_rolled_back(*record, view) &&
      (verb == nullptr || (*verb != Verb::stop && *verb != Verb::prune)))
    CO_TRY(co_await save(*record));
  if (job && now >= file_system_retry_at_) {
    file_system_busy_ = true;
    jobs_->spawn(run_file_system_job(job_of(*job, *record)));
  }
  if (verb != nullptr) {
    if (last_verb_ == *verb && now < repeat_at_) co_return repeat_at_ - now;
    report(failure_, co_await perform(*verb, *record));
    const bool is_repeated = std::exchange(last_verb_, *verb) == *verb;
    repeat_at_ =
        context_.world.clock.now() + (failure_ && is_repeated ? failure_delay : retry_delay);
    // A failed attach is followed by a stop, which succeeds.
    if (failure_ && *verb == Verb::attach)
      CO_TRY(co_await async::sleep_for(context_.world.clock, failure_delay));
    co_return Duration::zero();
  }
  last_verb_.reset();
  report(failure_, {});
  if (std::holds_alternative<Wait>(step))
    co_return record->replica_current && !job ? idle_period : busy_period;
  const Record* next = std::get_if<Record>(&step);
  const Result<> written = co_await (next ? context_.records.replace(name_, version, *next)
                                          : context_.records.erase(name_, version, record->index));
  if (written && next != nullptr &&
      (next->session != record->session || next->replica_current != record->replica_current)) {
    context_.log.info("copies recorded", LogField("claim", next->claim),
                      LogField("session", next->session), LogField("primary", next->primary.board),
                      LogField(next->replica_current ? "current" : "stale", next->replica.board));
  }
  co_return written ? Duration::zero() : retry_delay;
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
  if (!local_.exists || record.history != context_.history || saved_ == record)
    co_return Result<>();
  CO_TRY(co_await async::run_on(context_.replicas.lane(), [&] {
    return context_.world.storage.replace_file(folder_ + "/record.json", encode(record), 0600);
  }));
  saved_ = std::move(record);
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
  const Result<> done = co_await run_job(&context_, job_of(verb, record));
  const bool sets_up =
      verb == Verb::attach || verb == Verb::create_blank || verb == Verb::create_zeroed;
  if (done ? local_.failed && !local_.attachment.empty() : sets_up) {
    ++disk_failures_;
    disk_failed_at_ = context_.world.clock.now();
  }
  CO_TRY(done);
  if (reconnects) ++failed_handshakes_;
  co_return Result<>();
}

Task<void> Volume::run_file_system_job(os::ReplicaJob job) {
  async::ChildScope scope(co_await async::current_scope());
  file_system_job_ = &scope;
  Result<> outcome;
  scope.spawn(store_outcome(run_job(&context_, job), &outcome));
  co_await scope.join();
  file_system_job_ = nullptr;
  file_system_busy_ = false;
  report(file_system_failure_, outcome);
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

View Volume::view_of(const Record& record) {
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
          .handshake_fails = failed_handshakes_ >= failed_handshakes_max};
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

void Volume::set_transfers(bool transfers) {
  transfers_ = transfers;
  wake();
}

}  // namespace tripod::storage
