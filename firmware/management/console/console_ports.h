#pragma once
// The ports at which a browser reaches the web console, and its name in .local. Loop thread only.

#include "firmware/management/console/local_name.h"
#include "firmware/management/host.h"
#include "platform/boards/supervise/launcher.h"

namespace tripod::management {

class ConsolePorts {
 public:
  struct Options {
    boards::ChildSpec child;                             // serves a port
    std::string listen_ip;                               // empty: all
    std::function<void(std::string_view)> on_line = {};  // of a child's output
    std::function<void(int)> on_rename = {};             // see LocalName
  };

  virtual ~ConsolePorts() = default;
  /// Port 80 is for a card without pods, where nothing else can need it.
  virtual Result<> open(bool has_http_port) = 0;
  /// Without waiting for a client.
  virtual void start_child() = 0;
  /// Without a value, or while the console's port is closed, it gives the name up.
  virtual void claim_name(std::optional<LocalName::Claim> claim) = 0;
  /// LocalName::held(). No value while the name is not claimed.
  virtual std::optional<std::string> held_name() const = 0;
  virtual void close() = 0;
};

std::unique_ptr<ConsolePorts> make_linux_console_ports(linux_os::Loop& loop, os::World world,
                                                       boards::Launcher& launcher,
                                                       ConsolePorts::Options options);

}  // namespace tripod::management
