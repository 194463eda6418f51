#pragma once
// The supervisor's part of the web console: it opens the ports that the board's state calls for,
// and logs what the console's process reports. Loop thread only.

#include "firmware/management/console/activated_service.h"
#include "firmware/management/console/console_state.h"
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
  void on_child_end(const boards::ChildEnd& end);
  void stop();

 private:
  ActivatedService::Options service_options(const Options& options, bool is_plain);
  void on_line(std::string_view line);

  Layout layout_;
  os::World world_;
  Host& host_;
  LogStore& log_;
  Scope& scope_;
  ActivatedService https_;
  ActivatedService http_;  // only on a blank card, which has no pods that could need port 80
  std::string problem_;
  bool has_started_ = false;
};

}  // namespace tripod::management
