#pragma once
// The machines of one local network, and their processes. This is the model of what lies below the
// product: power, the kernel's processes and routes, and exit().
//
// Nothing here is ever destroyed, because a killed process does not end its coroutines. So each
// seed runs in a process of its own.

#include <deque>

#include "platform/async/task.h"
#include "platform/sim/addresses.h"
#include "platform/sim/file_system.h"
#include "tests/sim/process_network.h"

namespace tripod::operations::sim {

using tripod::sim::Random;

inline constexpr std::string_view virtual_ip = "10.0.0.10";
inline constexpr std::string_view virtual_prefix = "10.0.0.10/24";

class Machine;

struct Lan {
  Lan();

  void trace(std::string_view line) { simulation.trace(line); }
  MonotonicTime now() const { return simulation.now(); }
  Random& random() { return simulation.random(); }
  /// Runs the simulation until `done`, for at most `limit`. Returns `done()`.
  bool run_until(const std::function<bool()>& done, Duration limit);
  void run_for(Duration duration);
  /// The running machine that answers at that address, or null.
  Machine* machine_at(std::string_view ip) const;
  /// Cuts the links of the machines that are off.
  void update_links();

  tripod::sim::Simulation simulation{1};
  tripod::sim::Links links{simulation};
  tripod::sim::SimFabric fabric{simulation, links};
  tripod::sim::SimSegment segment{simulation};
  std::vector<Machine*> machines;
  /// Called before a machine changes a file. It may cut the power of any machine.
  std::function<void(Machine&)> before_file_change = [](Machine&) {};
};

/// Gives a machine its loopback and the virtual IP, and fails to reach machines that are off.
class Routes final : public os::Network {
 public:
  Routes(Machine& machine, tripod::sim::BoardQueue& queue, os::Clock& clock);

  Result<std::unique_ptr<os::Listener>> listen(const os::Address& address, Accept accept) override;
  std::unique_ptr<os::Operation> connect(const os::Address& address, Connected done) override;
  std::unique_ptr<os::Operation> resolve(const std::string& host, Resolved done) override {
    return host_.resolve(host, std::move(done));
  }

 private:
  Machine& machine_;
  os::Clock& clock_;
  tripod::sim::SimHost host_;
};

struct Process {
  Process(Machine& owner, const std::string& name);

  os::World world();
  /// None of its events runs any more, and its sockets close.
  void kill();

  Machine& machine;
  tripod::sim::BoardQueue queue;
  tripod::sim::DriftingClock clock{queue};
  Routes routes{machine, queue, clock};
  test::ProcessNetwork network{routes};
  tripod::sim::SimLane storage_lane;
  tripod::sim::SimLane log_lane;
  tripod::sim::SimLane crypto_lane;
  tripod::sim::SimEntropy entropy;
  tripod::sim::SimMachine host;
  Scope scope{queue};
  bool is_alive = true;
  /// After fatal(). Without it, that fails the seed.
  std::function<void(int code, std::string_view message)> on_fatal;
};

class Machine {
 public:
  /// It is off.
  Machine(Lan& lan, std::string ip);
  virtual ~Machine() = default;

  /// Does nothing if it is on.
  void power_on();
  /// It may be called from within any event, but power_on() must come in a later one.
  void cut_power();
  bool is_on() const { return is_on_; }
  virtual bool answers_discovery() const { return false; }
  Process& start_process(std::string_view name);

  Lan& lan() const { return lan_; }
  const std::string& ip() const { return ip_; }
  tripod::sim::Disk& disk() { return disk_; }
  tripod::sim::SimFileSystem& files() { return files_; }
  const tripod::sim::SimFileSystem& files() const { return files_; }
  /// Empty if there is no such file.
  Bytes read(const std::string& path) const;

 private:
  virtual void boot() {}

  Lan& lan_;
  std::string ip_;
  tripod::sim::Disk disk_;
  tripod::sim::SimFileSystem files_{disk_};
  std::deque<Process> processes_;
  bool is_on_ = false;
};

}  // namespace tripod::operations::sim
