#pragma once
// Sends the alerts that are due, and the heartbeat. Its owner gathers the facts, calls notify()
// once an interval, and exchanges records with the other boards (README.md).
//
// The records and the servers' last good addresses are also in files, which are written only when
// they change. Loop thread only.

#include "firmware/alerts/known_addresses.h"
#include "firmware/alerts/options.h"
#include "firmware/alerts/tracker.h"
#include "platform/async/task.h"
#include "platform/os/board.h"

namespace tripod::alerts {

/// What this board sends in one round.
struct Duties {
  bool all_alerts = false;
  bool heartbeat = false;
  std::string own_board = {};  // also the alerts about this board that no other board can know
};

/// The time from one round to the next.
Duration interval_of(const Options& options);

class Notifier {
 public:
  /// Reads `file`. `on_records` is called when the records have changed, before they are written.
  Notifier(os::World world, std::string file, std::function<void()> on_records = {});

  void configure(const Options& options);
  Duration interval() const { return interval_of(options_); }
  protocol::AlertsReport report() const;

  /// Takes in what other boards have sent.
  Task<void> merge(Records sent);
  /// Both pointers outlive the call.
  Task<void> notify(const health::ClusterFacts* facts, const health::Problems* problems,
                    Duties duties);
  /// Looks up the servers' names now and then, so that their addresses are known when it matters.
  Task<void> learn_addresses(const health::ClusterFacts* facts);
  /// For a process that is about to end.
  Task<void> send_now(health::Problem problem);
  Task<Result<>> send_test(std::string board);
  Task<Result<>> send_heartbeat();

 private:
  Tracker::Round round() const;
  Task<void> send_due(Records alerts);
  Task<Result<>> send(Records alerts);
  void clear_failure();
  Task<void> save();

  os::World world_;
  std::string file_;
  std::function<void()> on_records_;
  Logger log_;
  Options options_;
  Tracker tracker_;
  KnownAddresses addresses_;
  std::int64_t failures_ = 0;
  std::string failure_;
  std::string heartbeat_failure_;
  MonotonicTime next_attempt_{};
  MonotonicTime next_heartbeat_{};
};

std::string encode_record(const AlertRecord& record);
/// What is no record gets no name, so that the tracker ignores it.
AlertRecord decode_record(BytesView text);
/// Of a notifier's file; none if it cannot be read. Blocks.
Records read_records(os::Storage& storage, const std::string& file);

}  // namespace tripod::alerts
