#pragma once
// What a member tells its peers about its history, and whether two such reports can be of one
// cluster. Every rule follows from Raft's log matching and leader completeness, so members
// that never lost data never conflict, however old their reports are.

#include <optional>
#include <string>

#include "firmware/etcd/raft/log_store/log_store.h"
#include "firmware/etcd/raft/types.h"
#include "firmware/etcd/server/history/epoch.h"

namespace tripod::etcd {

struct HistoryReport {
  /// A peer is sent this many of the newest epochs, and as many that start a history.
  static constexpr std::size_t epochs_sent_max = 32;

  std::uint64_t life = 0;    // random for each start of the sender
  std::uint64_t serial = 0;  // orders the reports of one life
  std::uint64_t term = 0;
  bool leads = false;
  raft::LogPosition committed;
  raft::LogPosition last;
  std::optional<std::uint64_t> base;  // initial_state_id()
  Epochs epochs;                      // of its log, the compacted part included
  bool receiver_has_started = false;  // the sender's state says so

  /// It has no log entry and no restored state.
  bool blank() const { return last.index.value == 0 && base == 0; }
  /// The id of its history; 0 while no epoch is committed.
  std::uint64_t id() const;
};

/// The epochs that the log has behind that index. Blocks.
Result<Epochs> read_epochs(raft::LogStore& log, std::uint64_t after);
/// The report of a member that does not take part in Raft, and knows only what was committed.
HistoryReport report_of_committed(raft::LogPosition committed, Epochs epochs);

Bytes encode(const HistoryReport& report);
Result<HistoryReport> decode_report(BytesView bytes);

/// Why the two cannot be of one cluster; nothing if they can. `own` has all epochs that this member
/// keeps, `peer` those that were sent.
std::optional<std::string> find_conflict(const HistoryReport& own, const HistoryReport& peer);

/// Whether `own` continues the history that `peer` has, by force-new-cluster.
bool was_forced_from(const HistoryReport& own, const HistoryReport& peer);

}  // namespace tripod::etcd
