#include "firmware/management/backups/backup_schedule.h"

#include "firmware/management/profile.h"
#include "firmware/node/config/stored_data.h"
#include "firmware/node/vitals.h"
#include "platform/async/sync.h"
#include "platform/base/hash/sha256.h"

namespace tripod::management {
namespace {

constexpr std::chrono::seconds retry_interval = std::chrono::minutes(10);
/// Each attempt downloads much, and only a person can repair the damage.
constexpr std::chrono::seconds retry_interval_after_damage = std::chrono::hours(6);
constexpr Duration job_silence_max = std::chrono::minutes(30);
constexpr Duration pause_after_restore = std::chrono::minutes(15);
constexpr Duration lock_wait_max = std::chrono::minutes(30);
constexpr std::string_view restore_time_file = "restored-at";

struct ScheduleState {
  std::chrono::seconds interval;
  bool is_due;
  Bytes secrets_digest;  // of what opens a repository
};

/// Without a value, no backup is to be made.
std::optional<ScheduleState> read_schedule(os::Storage& storage, const Layout& layout,
                                           WallTime now) {
  const auto file = node::read_config_file(storage, layout.settings_file, {});
  // A witness may lack the memory for restic.
  if (!file || file->config.backup.target.empty() ||
      !protocol::may_run_pods(file->config.board_role()))
    return std::nullopt;
  const node::BackupSection& backup = file->config.backup;
  Sha256 secrets;
  if (backup.target.starts_with(node::restic_scheme)) {
    const auto restored =
        parse_rfc3339(storage.read_file(layout.state(restore_time_file), 64).value_or(""));
    if (restored && std::chrono::abs(now - *restored) < pause_after_restore) return std::nullopt;
    for (const std::string& path : {backup.passphrase_file, backup.s3_credentials_file,
                                    backup.rest_credentials_file, backup.smb_credentials_file})
      secrets.update(storage.read_file(path, profile_file_bytes_max).value_or(""));
  }
  const json::Value record = read_record(storage, layout.state("last-scheduled-backup.json"));
  const auto last = parse_rfc3339(json::get_string(record, "time"));
  const bool is_due = !last || std::chrono::abs(now - *last) >= backup.interval ||
                      json::get_string(record, "target") != backup.target;
  return ScheduleState{backup.interval, is_due, secrets.finish()};
}

}  // namespace

BackupSchedule::BackupSchedule(os::World world, Layout layout, boards::Launcher& launcher,
                               std::string program, std::string command,
                               std::function<void()> on_job_end)
    : world_(world),
      layout_(std::move(layout)),
      command_(std::move(command)),
      log_(world.log, "backup"),
      job_(world, launcher, std::move(program), job_silence_max,
           [this, on_job_end = std::move(on_job_end)] {
             note_outcome();
             on_job_end();
           }) {}

Task<Result<>> BackupSchedule::note_restore() {
  return async::run_on(world_.storage_lane, [this, time = to_rfc3339(world_.clock.wall_now())] {
    return write_private(world_.storage, layout_.state(restore_time_file), time);
  });
}

Task<void> BackupSchedule::poll(bool is_locked) {
  const MonotonicTime now = world_.clock.now();
  locked_since_ = is_locked ? std::optional(locked_since_.value_or(now)) : std::nullopt;
  co_await run_when_due();
  // The server's metric comes from this file.
  std::ignore = co_await async::run_on(world_.storage_lane, [this, failure = failure_] {
    const std::string file = node::backup_failure_file(layout_.data_dir);
    return failure.empty() ? world_.storage.remove_file(file)
                           : write_private(world_.storage, file, failure.substr(0, 1000));
  });
}

Task<void> BackupSchedule::run_when_due() {
  job_.poll();
  if (job_.report().is_running) co_return;
  const auto state =
      co_await async::run_on(world_.storage_lane, [this, time = world_.clock.wall_now()] {
        return read_schedule(world_.storage, layout_, time);
      });
  if (job_.report().is_running) co_return;
  if (state && locked_since_ && world_.clock.now() - *locked_since_ < lock_wait_max) co_return;
  // New secrets are tried at once, while their owner still has the old ones.
  const bool has_new_secrets =
      state && !secrets_digest_.empty() && secrets_digest_ != state->secrets_digest;
  if (state) secrets_digest_ = state->secrets_digest;
  const bool is_retry = !failure_.empty() && last_attempt_;
  if (!state || !(state->is_due || has_new_secrets || is_retry)) {
    if (!is_retry) failure_.clear();
    if (!is_retry) last_attempt_.reset();
    co_return;
  }
  const bool was_damaged = job_.report().exit_code == exit_repository_damaged;
  const auto pause =
      std::min(state->interval, was_damaged ? retry_interval_after_damage : retry_interval);
  if (!has_new_secrets && last_attempt_ && world_.clock.now() - *last_attempt_ < pause) co_return;
  last_attempt_ = world_.clock.now();
  if (const Result<> started = start({}); !started) failure_ = started.error().message;
}

Result<> BackupSchedule::start(std::vector<std::string> flags) {
  flags.insert(flags.begin(), {command_, layout_.settings_file});
  TRY(job_.start(std::move(flags)));
  started_ = world_.clock.now();
  last_attempt_ = started_;
  return {};
}

std::chrono::seconds BackupSchedule::running_for() const {
  if (!job_.report().is_running) return {};
  return std::chrono::floor<std::chrono::seconds>(world_.clock.now() - started_);
}

void BackupSchedule::note_outcome() {
  const JobReport& report = job_.report();
  if (report.exit_code == exit_backup_busy) return;
  failure_ = report.exit_code != 0 ? report.last_line : "";
  if (failure_.empty()) return;
  log_.error("the scheduled backup failed", LogField("why", failure_));
  // The pause counts from the end of the job, unless the settings have changed since its start.
  if (last_attempt_) last_attempt_ = world_.clock.now();
}

}  // namespace tripod::management
