#pragma once
// Socket activation: the supervisor holds a port, and starts a child when a client connects. The
// child gets the socket as its standard input, and ends when it is idle. Loop thread only.

#include "platform/boards/supervise/launcher.h"
#include "platform/linux/net/socket_activation.h"

namespace tripod::management {

class ActivatedService {
 public:
  struct Options {
    os::Address address;  // without an IP: all addresses
    boards::ChildSpec child;
    std::function<void(std::string_view)> on_line;  // of the child's output
  };

  ActivatedService(linux_os::Loop& loop, boards::Launcher& launcher, Options options)
      : loop_(loop), launcher_(launcher), options_(std::move(options)) {}

  /// Does nothing if the port is open.
  Result<> open();
  /// 0 while it is closed.
  std::uint16_t port() const { return linux_os::bound_port(socket_); }
  /// Also kills the child.
  void close();
  /// Without waiting for a client. Does nothing if the child runs or the port is closed.
  void start_child();

 private:
  void wait_for_client(Duration delay);
  void on_output(BytesView more);
  void on_end(const boards::ChildEnd& end);

  linux_os::Loop& loop_;
  boards::Launcher& launcher_;
  Options options_;
  linux_os::Descriptor socket_;
  std::unique_ptr<boards::ChildHandle> child_;
  std::string partial_line_;
  std::unique_ptr<os::Operation> delay_;
  std::unique_ptr<os::Operation> watch_;  // of the socket, while no child runs
};

}  // namespace tripod::management
