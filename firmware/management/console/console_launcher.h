#pragma once
// The supervisor's part of the web console: it opens the ports that the board's state calls for,
// claims the cluster's name, and logs what the console's process reports. Loop thread only.

#include "firmware/management/console/console_state.h"
#include "firmware/management/diagnostics/log_store.h"
#include "firmware/management/operating_system.h"

namespace tripod::management {

class ConsoleLauncher {
 public:
  struct Options {
    Layout layout;
    std::string program;
    std::string listen_ip;
    std::string run_id;  // Status::run of this board
  };

  ConsoleLauncher(const Options& options, OperatingSystem& system, Host& host, LogStore& log,
                  Scope& scope);

  /// To be called now and then, and when the board's files or its owner have changed.
  Task<void> refresh();
  Task<protocol::ConsoleStatus> status();
  /// Stores what is news in the statuses of other boards.
  Task<void> learn(std::vector<protocol::ConsoleStatus> others);
  /// Those that the cluster reports. Until the first call, those of the settings count.
  Task<void> set_virtual_ips(std::vector<std::string> ips);
  /// Where a browser finds the cluster's console, the best first. Empty if the board has none.
  std::vector<std::string> hosts() const;
  void stop();

 private:
  ConsolePorts::Options port_options(const Options& options);
  void on_line(std::string_view line);

  Layout layout_;
  os::World world_;
  Host& host_;
  LogStore& log_;
  Scope& scope_;
  std::unique_ptr<ConsolePorts> ports_;
  std::vector<std::string> addresses_;
  std::optional<std::vector<std::string>> virtual_ips_;
  std::string problem_;
  bool has_started_ = false;
};

}  // namespace tripod::management
