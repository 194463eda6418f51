#pragma once
// Starts the backup job when [backup] interval has passed. The job is a process of its own, so
// its memory and a file server that hangs do not touch the supervisor. Loop thread only.

#include "firmware/management/host.h"
#include "platform/boards/supervise/child.h"
#include "platform/os/board.h"

namespace tripod::management {

class BackupSchedule {
 public:
  BackupSchedule(os::World world, Layout layout, std::string program, std::string command,
                 Logger log)
      : world_(world),
        layout_(std::move(layout)),
        program_(std::move(program)),
        command_(std::move(command)),
        log_(std::move(log)) {}

  /// To be called now and then, while the server is ready.
  Task<void> poll();
  /// True if that was the job.
  bool on_child_end(const boards::ChildEnd& end);
  void kill_job();
  /// The settings have changed: a job that failed is tried again at once.
  void retry_now() {
    if (job_.pid == 0) last_activity_.reset();
  }
  /// Why the last job failed; empty if it did not.
  const std::string& failure() const { return failure_; }
  /// Zero without a job.
  std::chrono::seconds running_for() const;

 private:
  Task<void> run_when_due();
  void read_output();

  os::World world_;
  Layout layout_;
  std::string program_;
  std::string command_;
  Logger log_;
  boards::Child job_;
  MonotonicTime started_;
  std::optional<MonotonicTime> last_activity_;  // a job started, printed or ended
  std::string output_tail_;
  std::string failure_;
};

}  // namespace tripod::management
