#include "firmware/management/backup_schedule.h"

#include "firmware/management/profile.h"
#include "firmware/node/config/stored_data.h"
#include "firmware/node/vitals.h"
#include "platform/async/sync.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"

namespace tripod::management {
namespace {

constexpr std::chrono::seconds retry_interval = std::chrono::minutes(10);
/// A job may take hours, and prints its progress. One that is silent for this long is stuck.
constexpr Duration job_silence_max = std::chrono::minutes(30);
constexpr std::size_t output_tail_bytes = 4096;

/// The interval, if a backup is due.
std::optional<std::chrono::seconds> due_interval(os::Storage& storage, const Layout& layout,
                                                 WallTime now) {
  const auto file = node::read_config_file(storage, layout.settings_file, {});
  if (!file || file->config.backup.target.empty()) return std::nullopt;
  const node::BackupSection& backup = file->config.backup;
  const json::Value record = read_record(storage, layout.state("last-scheduled-backup.json"));
  const auto last = parse_rfc3339(json::get_string(record, "time"));
  if (last && std::chrono::abs(now - *last) < backup.interval &&
      json::get_string(record, "target") == backup.target) {
    return std::nullopt;
  }
  return backup.interval;
}

}  // namespace

Task<void> BackupSchedule::poll() {
  co_await run_when_due();
  // The server alerts by this file.
  std::ignore = co_await async::run_on(world_.storage_lane, [this, failure = failure_] {
    const std::string file = node::backup_failure_file(layout_.data_dir);
    return failure.empty() ? world_.storage.remove_file(file)
                           : write_private(world_.storage, file, failure.substr(0, 1000));
  });
}

Task<void> BackupSchedule::run_when_due() {
  const MonotonicTime now = world_.clock.now();
  if (job_.pid != 0) {
    read_output();
    if (now - last_activity_.value_or(now) > job_silence_max) kill_job();
    co_return;
  }
  const auto interval =
      co_await async::run_on(world_.storage_lane, [this, time = world_.clock.wall_now()] {
        return due_interval(world_.storage, layout_, time);
      });
  if (!interval) {
    failure_.clear();
    last_activity_.reset();
    co_return;
  }
  if (last_activity_ && now - *last_activity_ < std::min(*interval, retry_interval)) co_return;
  started_ = now;
  last_activity_ = now;
  auto child =
      boards::start_child({.program = program_, .arguments = {command_, layout_.settings_file}});
  if (child) {
    job_ = std::move(*child);
  } else {
    failure_ = child.error().message;
  }
}

void BackupSchedule::read_output() {
  while (true) {
    const Bytes more = boards::read_available(job_.output.get()).value_or("");
    if (more.empty()) return;
    last_activity_ = world_.clock.now();
    output_tail_ += more;
    output_tail_.erase(0, output_tail_.size() - std::min(output_tail_.size(), output_tail_bytes));
  }
}

std::chrono::seconds BackupSchedule::running_for() const {
  if (job_.pid == 0) return {};
  return std::chrono::floor<std::chrono::seconds>(world_.clock.now() - started_);
}

void BackupSchedule::kill_job() {
  constexpr int signal_kill = 9;
  boards::signal_child(job_.pid, signal_kill);
}

bool BackupSchedule::on_child_end(const boards::ChildEnd& end) {
  if (end.pid != job_.pid) return false;
  read_output();
  const std::string output = to_utf8(trim(std::exchange(output_tail_, {})));
  const std::string last_line = output.substr(output.rfind('\n') + 1);
  job_ = {};
  failure_ = end.signal != 0 ? end.text : end.exit_code != 0 ? last_line : "";
  // The pause after a failure counts from the end of the job.
  last_activity_ = failure_.empty() ? started_ : world_.clock.now();
  if (!failure_.empty()) log_.error("the scheduled backup failed", LogField("why", failure_));
  return true;
}

}  // namespace tripod::management
