// A Volume's file system: its jobs, its repair, and the pods that use it.

#include <algorithm>
#include <format>

#include "firmware/storage/volume.h"
#include "platform/async/child_scope.h"

namespace tripod::storage {
namespace {

constexpr Duration acquire_timeout = std::chrono::seconds(20);
constexpr Duration first_backoff = std::chrono::seconds(10);

Task<void> store_outcome(Task<Result<std::string>> task, Result<std::string>* outcome) {
  *outcome = co_await std::move(task);
}

}  // namespace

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
    repair_ = {Repair::State::cancelled, "a pod has mounted it meanwhile"};
  if (job.verb == Verb::repair) {
    repair_ = outcome ? Repair{Repair::State::succeeded, *outcome}
                      : Repair{Repair::State::failed, outcome.error().message};
    context_.log.warn(outcome ? "the file system is repaired" : "the repair has failed",
                      LogField("volume", name_), LogField("report", repair_.output));
  }
  // Each attempt to format may write the whole volume.
  file_system_failures_ =
      file_system_failure_ ? std::min(file_system_failures_ + 1, job.verb == Verb::format ? 14 : 4)
                           : 0;
  file_system_retry_at_ =
      context_.world.clock.now() + first_backoff * ((1 << file_system_failures_) / 2);
  wake();
}

void Volume::begin_repair() {
  CHECK(local_.primary && !local_.mounted);
  repair_ = {Repair::State::running};
  file_system_retry_at_ = {};
  wake();
}

void Volume::cancel_impossible_repair(const Record& record) {
  if (repair_.state != Repair::State::running || file_system_busy_) return;
  if (record.primary.board != context_.options.board)
    repair_ = {Repair::State::cancelled, "the volume has moved to " + record.primary.board};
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
  if (users_.erase(pod_uid) == 0 && knows_users_) return;
  std::ignore = context_.replicas.set_user(name_, pod_uid, false);
  wake();
}

void Volume::shut_down() {
  shuts_down_ = true;
  wake();
}

}  // namespace tripod::storage
