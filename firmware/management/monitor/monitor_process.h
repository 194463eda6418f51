#pragma once
// The supervisor's side of the monitor: it starts that process on a board with an etcd member, asks
// it for a health check once an interval, and restarts it when it ends or hangs. What must outlast
// a restart is kept here: the settings, and the records of sent alerts. Loop thread only.

#include "firmware/management/monitor/json_lines.h"
#include "firmware/management/monitor/messages.h"
#include "platform/async/sync.h"
#include "platform/boards/supervise/backoff.h"
#include "platform/boards/supervise/launcher.h"
#include "platform/os/board.h"

namespace tripod::management {

class MonitorProcess {
 public:
  struct Options {
    Layout layout;
    std::string supervisor_token;
    std::function<Task<protocol::Status>()> read_status;
    std::function<void(ConsoleFacts)> on_console_facts;
    std::function<void(std::string_view)> on_line;  // of the monitor's log
  };

  /// Reads the records of sent alerts.
  MonitorProcess(Options options, os::World world, boards::Launcher& launcher);

  /// Until its scope is cancelled. Call stop() afterwards.
  Task<void> run();
  Task<void> stop();
  /// Checks soon, because the files or the server's state may have changed.
  void reload() { wake_.notify(); }
  /// Sends a test alert and a heartbeat. If no monitor runs, one is started for that.
  Task<Result<protocol::AlertsReport>> test_alerts();
  /// Sets the alerts, and adds the monitor's faults and memory to those of the supervisor.
  void add_to(protocol::Status& status) const;

 private:
  struct Settings {
    Bytes text;
    alerts::Options alerts = {};
    bool has_member = false;
  };

  Task<Result<>> read_settings();
  Task<void> check_health();
  Task<void> stop_when_idle();
  Task<void> forget_cluster();
  Duration interval() const;
  protocol::AlertsReport alerts_report() const;
  Task<Result<MonitorAnswer>> ask(MonitorTask task, protocol::Status status);
  Task<Result<MonitorAnswer>> wait_for_answer(async::Channel<MonitorAnswer>* answers);
  Task<Result<>> wait_for_end();
  void start();
  void on_report(const json::Value& message);
  void on_end(const boards::ChildEnd& end);
  void on_failure(std::string why);
  void set_failure(std::string why);
  void disconnect();

  Options options_;
  os::World world_;
  boards::Launcher& launcher_;
  Logger log_;
  Settings settings_;  // the last that could be read, because a card may fail altogether
  MonitorReport report_;
  std::uint64_t reports_ = 0;

  std::unique_ptr<boards::ChildHandle> child_;
  std::optional<JsonLines> connection_;  // none while the child is being stopped
  std::string partial_line_;
  std::uint64_t last_id_ = 0;
  std::map<std::uint64_t, async::Channel<MonitorAnswer>*> pending_;  // by the request's id

  boards::Backoff backoff_;
  MonotonicTime next_start_;
  int checks_ = 0;       // that this child has finished
  std::string failure_;  // empty while the monitor works
  async::Signal wake_;
  async::Signal ended_;
};

}  // namespace tripod::management
