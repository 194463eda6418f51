#pragma once
// The life of `tripod run`: it joins if need be, starts the node, sends heartbeats, and stops the
// node again. Loop thread only.

#include "firmware/node/node.h"
#include "platform/async/sync.h"

namespace tripod::node {

class ServerProcess {
 public:
  struct Dependencies {
    os::World world;
    std::uint64_t memory_bytes = 0;  // of the machine
    /// Gives the node the parts of the machine that these settings need, before it starts.
    std::function<void(Node&, const Config&)> equip;
    std::function<void()> on_started = [] {};
    /// Says why the process ends, and returns the exit code for that.
    std::function<int(std::string_view)> complain;
    /// Once a second, until it returns false. Empty without a supervisor.
    std::function<bool(const boards::Heartbeat&)> send_heartbeat = {};
  };

  explicit ServerProcess(Dependencies dependencies)
      : dependencies_(std::move(dependencies)), starting_(dependencies_.world.executor) {}

  /// Returns the exit code, after stop() or once the node can go no further.
  Task<int> run(Config config);
  /// The pods end only if the machine goes down.
  void stop(bool machine_goes_down);
  /// Null until it is made.
  Node* node() { return node_.get(); }
  boards::Heartbeat health() const;

 private:
  Task<void> start(Config config, Result<>* outcome);
  Task<void> send_heartbeats();

  Dependencies dependencies_;
  std::unique_ptr<Node> node_;
  Scope starting_;
  std::string waits_for_;
  async::Signal stop_;
  bool is_asked_to_stop_ = false;
  bool machine_goes_down_ = false;
  int exit_code_ = 0;
};

}  // namespace tripod::node
