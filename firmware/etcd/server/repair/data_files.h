#pragma once
// What a repair does to the files of a member that does not run. The power may go at any point:
// the marks (../origin/repair_marks.h) make the next start go on. Calls block.

#include "firmware/etcd/options.h"
#include "firmware/etcd/server/history/report.h"
#include "firmware/etcd/server/origin/repair_marks.h"
#include "firmware/etcd/server/repair/protocol.h"

namespace tripod::etcd::repair {

/// What force-new-cluster would go on with.
struct StoredPosition {
  raft::LogPosition last;  // {0, 0} without data
  Revision revision = 0;
  bool is_log_damaged = false;
  bool is_state_damaged = false;
  bool is_state_outvoted = false;  // it passes its checks, but other members had another hash
  bool is_removed = false;         // by an entry that it has applied
  std::vector<MemberInfo> members = {};
};

class DataFiles {
 public:
  /// Both outlive it.
  DataFiles(os::Storage& storage, const Options& options);

  RepairMarks& marks() { return marks_; }
  /// From the record, or else from whichever database can tell. Then it has no members.
  Result<MemberRecord> identify();

  /// These fail with `corrupt` if that file is damaged.
  Result<raft::Recovered> check_log();
  /// Reads all of state.db. Returns how far the log must reach for it.
  Result<std::uint64_t> check_state();

  /// Writes nothing, so another process may ask while the server is stopped or waits for a repair.
  /// It checks the log, and knows of a damaged state by the marks. Fails with `unavailable` while
  /// the member runs.
  Result<StoredPosition> read_position();

  /// What the file that is not `damaged` proves to be committed. Empty if it cannot be read.
  HistoryReport read_committed(Damage::Part damaged);

  // The spare is another member's state that waits beside this one's. These four also work while
  // the member runs.

  /// Makes that much room, as far as kept files allow.
  Result<SnapshotWriter> receive_spare(std::uint64_t bytes);
  /// Whether each row that both states can read is the same in both. The others prove nothing,
  /// since members compact at different times. `open_state` is null unless the member runs.
  Result<bool> agrees_with_received(std::shared_ptr<sqlite::ScratchWal> open_state);
  Result<> keep_spare(const SnapshotFacts& facts, MemberId self);
  Result<> remove_spare();
  /// Fails with `not_found` without a spare, and with `conflict` if it is damaged or unfit.
  Result<> install_spare(const raft::Recovered& log, std::string_view reason);

  /// Replaces both databases by the empty state of a new learner.
  Result<> start_as_learner(const MemberRecord& record);
  /// Replaces the log by one that holds just this batch, which has a configuration.
  Result<> rewrite_log(const raft::Identity& identity, const raft::PersistBatch& batch);
  /// Completes that, if it was interrupted.
  Result<> install_log();
  /// Rewrites the log with the entries that can still be read. It may have lost any others.
  Result<> salvage_log();

 private:
  Result<> remove_database(const std::string& path);
  Result<SnapshotFacts> check_spare();
  /// Keeps it as PATH.damaged, in place of the one before.
  Result<> set_aside(const std::string& path);
  /// Deletes the kept files unless the disk has so much room, and plenty beside.
  Result<> make_room(std::uint64_t bytes);

  os::Storage& storage_;
  const Options& options_;
  RepairMarks marks_;
  std::string log_path_, state_path_, spare_path_, received_path_;
};

}  // namespace tripod::etcd::repair
