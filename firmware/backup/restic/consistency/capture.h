#pragma once
// Takes the state of a local claim as of one moment (docs/concepts/backup-consistency.md). Calls
// block the job's loop, and none uses the network.

#include "firmware/backup/restic/claim_job.h"
#include "platform/boards/backup/snapshot/staged_files.h"

namespace tripod::operations {

class ClaimCapture {
 public:
  /// `job` outlives it.
  ClaimCapture(const ClaimJob& job, boards::FolderScan scan);

  /// On success, scan() and staged() are of one moment within this call. An error's message says
  /// why no such moment was observed.
  Task<Result<>> take_moment();
  /// Drops the copies, and scans once.
  Result<> take_names();

  const boards::FolderScan& scan() const { return scan_; }
  boards::StagedFiles& staged() { return staged_; }
  Duration longest_pause() const { return longest_pause_; }

 private:
  // These return whether they have observed a moment.
  Result<bool> run_rounds(int rounds, const boards::KeepGoing& keep_going);
  Result<bool> run_paused(Duration& budget);

  Task<Result<>> catch_up();
  Result<> show_progress();

  const ClaimJob& job_;
  std::string run_folder_;
  boards::FolderScan scan_;
  boards::StagedFiles staged_;
  boards::StagedFiles::Pass pass_;
  Duration longest_pause_{};
  MonotonicTime shown_at_;
};

}  // namespace tripod::operations
