#pragma once
// The supervisor's part of the web console: it opens the ports that the board's state calls for,
// claims the cluster's name, and logs what the console's process reports. Loop thread only.

#include "firmware/management/console/activated_service.h"
#include "firmware/management/console/console_state.h"
#include "firmware/management/console/local_name.h"
#include "firmware/management/diagnostics/log_store.h"

namespace tripod::management {

class ConsoleLauncher {
 public:
  struct Options {
    Layout layout;
    std::string program;
    std::string listen_ip;
    std::string run_id;  // Status::run of this board
  };

  ConsoleLauncher(const Options& options, linux_os::Loop& loop, Host& host, LogStore& log,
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
  const Layout& layout() const { return layout_; }
  void on_child_end(const boards::ChildEnd& end);
  void stop();

 private:
  ActivatedService::Options service_options(const Options& options, std::uint16_t port);
  void claim_name(LocalName::Claim claim, bool has_http_port);
  void on_line(std::string_view line);

  Layout layout_;
  bool listens_everywhere_;
  linux_os::Loop& loop_;
  os::World world_;
  Host& host_;
  LogStore& log_;
  Scope& scope_;
  ActivatedService https_;
  ActivatedService http_;      // only on a card without pods, where nothing else can need port 80
  ActivatedService redirect_;  // elsewhere: the same at any port, for LocalName
  std::optional<LocalName> name_;
  std::vector<std::string> addresses_;
  std::optional<std::vector<std::string>> virtual_ips_;
  std::string problem_;
  bool has_started_ = false;
};

}  // namespace tripod::management
