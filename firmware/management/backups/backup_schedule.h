#pragma once
// Starts the backup job when [backup] interval has passed, or on request. Loop thread only.

#include "firmware/management/host.h"
#include "firmware/management/job_process.h"

namespace tripod::management {

class BackupSchedule {
 public:
  /// `on_job_end` is called when a job has ended.
  BackupSchedule(os::World world, Layout layout, boards::Launcher& launcher, std::string program,
                 std::string command, std::function<void()> on_job_end);

  /// To be called now and then, while the server is ready. A command that holds the lock restarts
  /// boards, which would spoil a backup, so one that is due waits for it for a limited time.
  Task<void> poll(bool is_locked);
  /// Fails with `conflict` while a job runs.
  Result<> start_now() { return start({"--force"}); }
  /// The settings have changed, or a backup was made: an earlier failure delays no job any more.
  void retry_now() { last_attempt_.reset(); }
  /// A restore has begun. A backup into a repository waits until that has taken the Lease, because
  /// the files of the claims are not back yet.
  Task<Result<>> note_restore();
  /// Why the last job failed; empty if it did not.
  const std::string& failure() const { return failure_; }
  /// Zero without a job.
  std::chrono::seconds running_for() const;
  JobProcess& job() { return job_; }

 private:
  Task<void> run_when_due();
  Result<> start(std::vector<std::string> flags);
  void note_outcome();

  os::World world_;
  Layout layout_;
  std::string command_;
  Logger log_;
  JobProcess job_;
  MonotonicTime started_;
  std::optional<MonotonicTime> last_attempt_;  // a job has started, or has failed
  std::optional<MonotonicTime> locked_since_;
  std::string failure_;
  Bytes secrets_digest_;  // at the last poll
};

}  // namespace tripod::management
