#pragma once
// What a supervisor and its monitor (firmware/monitor) send each other. Both run the same binary,
// so none of this is a released format. Pure.

#include "firmware/management/host.h"

namespace tripod::management {

/// Its arguments are the settings file and the data directory.
inline constexpr std::string_view monitor_command = "monitor";
/// While the monitor works on a request, it sends a report at least this often.
inline constexpr Duration monitor_report_interval = std::chrono::seconds(5);

/// The monitor keeps the records of sent alerts there.
inline std::string alert_records_file(const Layout& layout) {
  return layout.data_dir + "/alerts-told";
}

enum class MonitorTask : std::uint8_t { check_health, test_alerts };
constexpr std::array<std::string_view, 2> names_of(MonitorTask) {
  return {"checkHealth", "testAlerts"};
}

/// It has all that a new monitor needs to go on, because the disk may have failed since the last
/// one started.
struct MonitorRequest {
  std::uint64_t id = 0;
  MonitorTask task = {};
  std::string settings_base64 = {};   // the last valid text of tripod.ini
  std::string supervisor_token = {};  // for the server, which shows the problems as a metric
  protocol::Status status = {};       // of this board; for a test, only `alerts` is set

  static void fields(auto& self, auto visit) {
    visit("id", self.id);
    visit("task", self.task);
    visit("settings", self.settings_base64);
    visit("supervisorToken", self.supervisor_token);
    visit("status", self.status);
  }
};

/// What a health check has learned for this board's console.
struct ConsoleFacts {
  std::optional<std::vector<std::string>> virtual_ips = {};  // none without a quorum
  std::vector<protocol::ConsoleStatus> consoles = {};

  static void fields(auto& self, auto visit) {
    visit("virtualIPs", self.virtual_ips);
    visit("consoles", self.consoles);
  }
};

struct MonitorAnswer {
  std::uint64_t id = 0;                      // of the request
  ConsoleFacts console = {};                 // of check_health
  protocol::AlertsReport test_outcome = {};  // of test_alerts

  static void fields(auto& self, auto visit) {
    visit("id", self.id);
    visit("console", self.console);
    visit("testOutcome", self.test_outcome);
  }
};

/// The monitor also sends one whenever a record of an alert changes.
struct MonitorReport {
  protocol::AlertsReport alerts = {};
  std::vector<protocol::FaultReport> faults = {};
  std::optional<MonitorAnswer> answer = {};

  static void fields(auto& self, auto visit) {
    visit("alerts", self.alerts);
    visit("faults", self.faults);
    visit("answer", self.answer);
  }
};

}  // namespace tripod::management
