#pragma once
// The requests that show a cluster's state, and that look for faults. Pure.

#include "firmware/protocol/requests/options.h"

namespace tripod::protocol {

struct ShowStatus {
  static constexpr std::string_view command = "status";
  static constexpr std::string_view summary =
      "Show the boards and their problems. Exit with 1 on errors.";
  static constexpr std::string_view example = "tripod status";

  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    CommonOptions::fields(self.common, visit, with::management);
  }
};

struct ShowDashboard {
  static constexpr std::string_view command = "dashboard";
  static constexpr std::string_view summary = "Show the cluster in the browser.";
  static constexpr std::string_view example = "tripod dashboard --port 8080";

  std::optional<std::int64_t> port = {};
  bool no_browser = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.flag("port", "N", &self.port,
               "Serve the page on this port of 127.0.0.1. The default is any free port.");
    visit.flag("no-browser", &self.no_browser, "Print the page's URL, but do not open a browser.");
    CommonOptions::fields(self.common, visit, with::management);
  }
};

struct TestAlerts {
  static constexpr std::string_view command = "alerts test";
  static constexpr std::string_view summary =
      "Send a test alert and a heartbeat from each board that votes.";
  static constexpr std::string_view example = "tripod alerts test --board board-1";

  std::optional<std::string> board = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.flag("board", "BOARD", &self.board, "Send only from this board.");
    CommonOptions::fields(self.common, visit, with::management);
  }
};

struct EnableConsole {
  static constexpr std::string_view command = "console enable";
  static constexpr std::string_view summary = "Turn the web console on, or give it a new password.";
  static constexpr std::string_view example = "tripod console enable --password-file password.txt";

  std::optional<std::string> password_file = {};
  Overrides overrides = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.flag("password-file", "FILE", &self.password_file,
               "Use the password in this file. By default, the command makes one and prints it.",
               trait::file);
    visit.flag("force", &self.overrides.force, "Leave out the boards that do not answer.");
    CommonOptions::fields(self.common, visit, with::management | with::dir);
  }
};

struct DisableConsole {
  static constexpr std::string_view command = "console disable";
  static constexpr std::string_view summary = "Turn the web console off.";
  static constexpr std::string_view example = "tripod console disable";

  Overrides overrides = {};
  bool dry_run = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.flag("force", &self.overrides.force,
               "Go on even if a board does not answer, or the console has a running operation, an "
               "unsaved file or the only key for updates.");
    visit.flag("dry-run", &self.dry_run, help::dry_run);
    CommonOptions::fields(self.common, visit, with::management | with::dir);
  }
};

struct ShowLogs {
  static constexpr std::string_view command = "logs";
  static constexpr std::string_view summary = "Print a board's log.";
  static constexpr std::string_view example = "tripod logs board-2 --previous --tail 100";

  std::string board = {};
  bool follow = {};
  bool kernel = {};
  bool previous = {};
  bool changes = {};
  std::optional<std::int64_t> tail = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("BOARD", &self.board, help::board, trait::console);
    visit.flag("follow", &self.follow, "Keep printing new lines as they arrive.",
               trait::short_form);
    visit.flag("kernel", &self.kernel, "Print the kernel's log instead of the server's.",
               trait::console);
    visit.flag("previous", &self.previous, "Print the log from before the board's last start.",
               trait::console);
    visit.flag("changes", &self.changes, "Print who changed what through the management API.",
               trait::console);
    visit.flag("tail", "N", &self.tail, "Print only the last N lines.", trait::console);
    CommonOptions::fields(self.common, visit, with::management);
  }
};

struct ShowDiskUsage {
  static constexpr std::string_view command = "disk usage";
  static constexpr std::string_view summary = "Show what fills a board's data directory.";
  static constexpr std::string_view example = "tripod disk usage board-1 images";

  std::string board = {};
  std::optional<std::string> path = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("BOARD", &self.board, help::board, trait::console);
    visit.argument("PATH", &self.path, "Show only this folder of the data directory.",
                   trait::console);
    CommonOptions::fields(self.common, visit, with::management);
  }
};

struct RemoveFromDisk {
  static constexpr std::string_view command = "disk remove";
  static constexpr std::string_view summary =
      "Delete a file or folder in a board's data directory.";
  static constexpr std::string_view example = "tripod disk remove board-1 etcd-replaced";

  std::string board = {};
  std::string path = {};
  bool dry_run = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("BOARD", &self.board, help::board, trait::console);
    visit.argument("PATH", &self.path, "Delete this path, as `tripod disk usage` shows it.",
                   trait::console);
    visit.flag("dry-run", &self.dry_run, help::dry_run);
    CommonOptions::fields(self.common, visit, with::management | with::yes);
  }
};

struct RunSelftest {
  static constexpr std::string_view command = "selftest";
  static constexpr std::string_view summary =
      "Test a board's hardware. Exit with 1 if it is unfit.";
  static constexpr std::string_view example = "tripod selftest board-3 report.txt";

  std::string board = {};
  std::optional<std::string> file = {};
  bool no_reboot = {};
  Drain drain = {};
  Overrides overrides = {};
  bool dry_run = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("BOARD", &self.board, help::board, trait::console);
    visit.argument("FILE", &self.file,
                   "Write the report to this file. The default is tripod-selftest-BOARD.txt.",
                   trait::file);
    visit.flag("no-reboot", &self.no_reboot,
               "Skip the tests of watchdog and fallback, which reset the board.", trait::console);
    visit.flag("no-drain", &self.drain, help::no_drain, trait::console);
    visit.flag("force", &self.overrides.force, help::force_stop, trait::console);
    visit.flag("dry-run", &self.dry_run, help::dry_run);
    CommonOptions::fields(self.common, visit, with::management | with::yes | with::timeout);
  }
};

struct SaveSupportArchive {
  static constexpr std::string_view command = "support";
  static constexpr std::string_view summary = "Save status, settings and logs for a bug report.";
  static constexpr std::string_view example = "tripod support support.tar.gz";

  std::optional<std::string> file = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("FILE", &self.file,
                   "Write the archive to this file. The default is tripod-support-TIME.tar.gz.",
                   trait::file);
    CommonOptions::fields(self.common, visit, with::management | with::yes);
  }
};

}  // namespace tripod::protocol
