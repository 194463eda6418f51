#pragma once
// The server's side of a job: starts its process, also again after a reboot, and cleans up when it
// has ended. A board runs one at a time. Loop thread only.

#include "firmware/console/jobs/job_record.h"
#include "firmware/console/jobs/uploads.h"
#include "firmware/management/job_process.h"

namespace tripod::console {

class JobRunner {
 public:
  explicit JobRunner(const LocalBoard& board);

  /// Fails with `conflict` while a job runs, or its file has not been downloaded.
  Result<> check_idle() const;
  /// `body`: as in command_request.h. It takes the uploads that it names.
  Result<JobRecord> begin(const json::Value& body);
  /// To be called at the start, and then once a second.
  void poll();
  bool is_running() const { return process_.report().is_running; }
  bool is_stopping() const { return stop_deadline_.has_value(); }
  KeptUploads& kept_uploads() { return kept_uploads_; }

  /// The record, if it still is that job's.
  Result<JobRecord> find(std::string_view id) const;
  Result<> answer(const std::string& question_id, bool yes);
  /// For a set-up that has failed after its board became a member, and so cannot be begun again.
  Result<> retry(std::string_view id);
  /// Interrupts it as Ctrl-C does. poll() kills it if its clean-up takes too long.
  Result<> cancel(std::string_view id);
  Result<> discard_download(std::string_view id);

 private:
  Result<> start_process(JobRecord& record);
  Result<> remove_job_files(bool has_cluster);
  void finish(JobRecord record, const std::string& failure);

  const LocalBoard& board_;
  boards::LinuxLauncher launcher_;
  management::JobProcess process_;
  KeptUploads kept_uploads_{board_};
  bool has_resumed_ = false;
  std::optional<MonotonicTime> stop_deadline_;
};

}  // namespace tripod::console
