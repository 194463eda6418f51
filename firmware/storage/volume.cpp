#include "firmware/storage/volume.h"

#include <algorithm>

#include "firmware/kube/volumes/replicated_volumes.h"
#include "platform/async/child_scope.h"

namespace tripod::storage {
namespace {

using std::chrono::seconds;

constexpr Duration idle_period = seconds(30);
constexpr Duration busy_period = seconds(2);
constexpr Duration retry_delay = seconds(1);
constexpr Duration failure_delay = seconds(10);
constexpr std::int64_t first_minor = 700;  // the low ones are for resources that are made by hand

bool is_one_of(const Step& step, std::initializer_list<Verb> verbs) {
  const Verb* verb = std::get_if<Verb>(&step);
  return verb != nullptr && std::ranges::contains(verbs, *verb);
}

}  // namespace

Volume::Volume(Context& context, std::string name) : context_(context), name_(std::move(name)) {
  std::ignore = load_users();  // sync() tries again, and reports the error
}

Result<> Volume::load_users() {
  for (const std::string& uid : TRY(context_.replicas.users(name_))) users_[uid] = Use::granted;
  knows_users_ = true;
  return {};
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
  // Without its users, the volume would be unmounted under pods that still run.
  if (!knows_users_) CO_TRY(load_users());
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
  if (const std::uint64_t bytes = needed_room(*record, view);
      bytes > 0 && context_.world.clock.now() >= request_room_at_) {
    request_room_at_ = MonotonicTime::max();
    const bool is_needed = local_.exists || !has_space(*record, view);
    // Without room, a new copy would be given up. An attached one must not wait for the disk.
    if (!local_.active && own != nullptr && !local_.exists) {
      co_await request_room(bytes, is_needed);
      co_return Duration::zero();
    }
    jobs_->spawn(request_room(bytes, is_needed));
  }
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

Task<void> Volume::request_room(std::uint64_t bytes, bool is_needed) {
  const bool has_room = co_await make_room(&context_, bytes, is_needed);
  request_room_at_ = context_.world.clock.now() + (has_room ? retry_delay : idle_period);
  if (has_room) woken_.notify();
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

void Volume::count_disk_failure() {
  ++disk_failures_;
  disk_failed_at_ = context_.world.clock.now();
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

void Volume::report(std::optional<Error>& last, const Result<>& outcome) {
  if (outcome) return last.reset();
  if (outcome.error() == ErrorCode::cancelled || (last && last->message == outcome.error().message))
    return;
  last = outcome.error();
  context_.log.warn("a step failed", LogField("volume", name_), LogField("error", last->message));
  context_.changed.notify();
}

void Volume::set_transfers(bool transfers) {
  transfers_ = transfers;
  wake();
}

}  // namespace tripod::storage
