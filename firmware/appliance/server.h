#pragma once
// The server as the child of process 1: started, listened to, started again when it ends, later
// each time. What it printed last is kept with the reason of its end on the data partition. Loop
// thread only.

#include <memory>

#include "firmware/appliance/log_tail.h"
#include "firmware/protocol/status_report.h"
#include "platform/async/sync.h"
#include "platform/boards/supervise/backoff.h"
#include "platform/boards/supervise/heartbeat.h"
#include "platform/boards/supervise/launcher.h"
#include "platform/boards/supervise/watchdog.h"
#include "platform/os/board.h"

namespace tripod::appliance {

class Server {
 public:
  struct Options {
    std::function<boards::ChildSpec()> child;             // asked for at each start
    std::string crash_folder;                             // where records are kept; empty: nowhere
    std::function<void(std::string_view line)> print;     // what the server printed
    std::function<void(const boards::Heartbeat&)> heard;  // each heartbeat
    std::function<void()> on_end;                         // each time that it has ended
    /// The server has ended, and the disk takes no record of that although it has room.
    std::function<void()> on_disk_failure = {};
    /// Each start waits for it.
    std::function<Task<void>()> before_start = {};
  };
  static constexpr std::size_t crash_records_max = 10;

  /// What is given outlives the server; `scope` runs its tasks.
  Server(Options options, os::World world, boards::Launcher& launcher, Scope& scope);

  void start();
  /// Starts it unless it runs, also after stop().
  void resume();
  /// Asks it to stop, and makes it after `patience`; it is not started again. Returns when it is
  /// gone.
  Task<void> stop(Duration patience, bool ends_pods = true);

  const boards::ServerState& state() const { return state_; }
  int pid() const { return child_ ? child_->pid() : 0; }
  int restarts() const { return restarts_; }
  /// Of the last end; empty when it never ended.
  protocol::ExitReason last_exit() const { return last_exit_; }
  const std::string& last_end() const { return last_end_; }

 private:
  Task<void> prepare_and_launch();
  void launch();
  void read_heartbeats(BytesView bytes);
  void ended(const boards::ChildEnd& end);
  void hear(const boards::Heartbeat& heartbeat);
  /// Writes the record beside the loop.
  Task<void> record(std::string text);
  std::string explain(const boards::ChildEnd& end);

  Options options_;
  os::World world_;
  boards::Launcher& launcher_;
  Scope& scope_;
  Logger log_;
  boards::ServerState state_;
  boards::Backoff backoff_;
  boards::ChildSpec spec_;  // of the child
  std::unique_ptr<boards::ChildHandle> child_;
  LogTail tail_;
  std::string heartbeats_;  // not yet a whole line
  std::unique_ptr<os::Operation> restart_;
  async::Signal gone_;
  MonotonicTime started_;
  std::string last_end_;
  protocol::ExitReason last_exit_ = protocol::ExitReason::none;
  int restarts_ = 0;
  bool preparing_ = false;
  bool stopping_ = false;
};

/// The next free name of a record, and which old ones are too many.
struct RecordNames {
  std::string next;
  std::vector<std::string> surplus;
};
RecordNames plan_records(std::vector<std::string> names, std::size_t records_max);

}  // namespace tripod::appliance
