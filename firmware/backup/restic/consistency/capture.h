#pragma once
// Takes the state of one or several claims as of one moment (docs/concepts/backup-consistency.md).
// Calls block the job's loop, and none uses the network.

#include <list>

#include "firmware/backup/restic/claim_job.h"
#include "platform/boards/backup/snapshot/freezer.h"
#include "platform/boards/backup/snapshot/staged_files.h"

namespace tripod::operations {

/// A local claim.
struct CapturedFolder {
  Claim claim;
  boards::FolderScan scan;
  boards::StagedFiles staged;
  boards::StagedFiles::Pass pass = {};
  bool has_writers = false;
};

class ClaimCapture {
 public:
  /// `job` outlives it.
  explicit ClaimCapture(const ClaimJob& job);

  CapturedFolder& add_folder(const Claim& claim, boards::FolderScan scan);
  /// A replicated claim, whose snapshot is open.
  void add_volume(const Claim& claim);

  /// On success, all scans, copies and snapshots are of one moment within this call. An error's
  /// message says why no such moment was observed. The snapshots may be missing then.
  Task<Result<>> take_moment();
  /// Drops the copies, and scans once.
  Result<> take_names(CapturedFolder& folder);

  std::list<CapturedFolder>& folders() { return folders_; }
  Duration longest_pause() const { return longest_pause_; }

 private:
  // These return whether they have observed a moment.
  Result<bool> run_rounds(int rounds, const boards::KeepGoing& keep_going);
  Result<std::vector<boards::FreezableContainer>> all_writers() const;
  Result<bool> run_live(int rounds);
  Result<bool> run_paused(Duration& budget);

  Result<bool> has_changed(const boards::KeepGoing& keep_going);
  Task<Result<>> catch_up();
  void add_claim(const Claim& claim, std::string path);
  Result<> show_progress();

  const ClaimJob& job_;
  std::string run_folder_;
  std::list<CapturedFolder> folders_;
  std::vector<boards::replication::Layout> volumes_;
  std::vector<std::string> paths_;  // of all folders and devices
  std::int64_t pause_ms_max_ = 0;
  Duration longest_pause_{};
  MonotonicTime shown_at_;
};

}  // namespace tripod::operations
