#pragma once
// Starts child processes, and reports their output and their end. Loop thread only; callbacks never
// come from within the call that asked for them.

#include <functional>
#include <map>
#include <memory>

#include "platform/boards/supervise/child.h"
#include "platform/os/network.h"

namespace tripod::linux_os {
class Loop;
}

namespace tripod::boards {

inline constexpr int signal_kill = 9;

struct ChildEvents {
  std::function<void(BytesView)> on_output;
  /// Once, after the last output. It may destroy the handle.
  std::function<void(const ChildEnd&)> on_end;
  std::function<void(BytesView)> on_heartbeat = {};  // what it writes to heartbeat_descriptor
};

/// Destroying it ends the callbacks, but not the process.
class ChildHandle {
 public:
  virtual ~ChildHandle() = default;
  virtual int pid() const = 0;
  virtual void signal(int number) = 0;
  /// The parent's end of ChildSpec::has_connection. Null without one, and from the second call on.
  virtual std::unique_ptr<os::Stream> take_connection() { return nullptr; }
  /// Its resident memory without the pages of its program, which it shares.
  virtual std::uint64_t private_bytes() const { return 0; }
};

/// Outlives its handles.
class Launcher {
 public:
  virtual ~Launcher() = default;
  virtual Result<std::unique_ptr<ChildHandle>> start(const ChildSpec& spec, ChildEvents events) = 0;
};

class LinuxLauncher final : public Launcher {
 public:
  /// Without a loop, only reap() reads the output.
  explicit LinuxLauncher(linux_os::Loop* loop = nullptr) : loop_(loop) {}

  Result<std::unique_ptr<ChildHandle>> start(const ChildSpec& spec, ChildEvents events) override;
  /// To be called on SIGCHLD, or now and then. Returns the ends of children that have no handle.
  std::vector<ChildEnd> reap();

 private:
  class Handle;

  linux_os::Loop* loop_;
  std::map<int, Handle*> running_;  // by pid
};

}  // namespace tripod::boards
