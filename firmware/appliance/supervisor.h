#pragma once
// The supervisor under another operating system: it restarts the server, keeps its log, and serves
// the management API. service.h runs it on Linux. Loop thread only.

#include "firmware/appliance/server.h"
#include "firmware/appliance/service.h"
#include "firmware/management/agent.h"

namespace tripod::appliance {

class Supervisor final : public management::Host {
 public:
  struct Dependencies {
    os::World world;
    management::OperatingSystem& system;
    std::function<void(std::string_view line)> print;  // of its children's output
    /// Asks the operating system to reboot or to shut down. It ends the supervisor later.
    std::function<Result<>(management::PowerAction)> power;
    /// Kills the containers and stops the volumes that outlive a server. Any thread.
    std::function<Result<>(const std::string& run_folder)> kill_pods;
  };

  /// Heals damaged settings, which name the data directory. Blocks. The layout of `agent` is set
  /// from them.
  static Result<std::unique_ptr<Supervisor>> open(ServiceOptions options,
                                                  management::Agent::Options agent,
                                                  Dependencies dependencies);

  void start();
  /// Before it is destroyed. The pods also end if the machine goes down on its request.
  Task<void> stop(bool ends_pods);

  management::HostFacts host_facts() const override;
  Result<> check_settings(const node::Config& next) const override;
  bool needs_reboot(const node::Config&) const override { return false; }
  Task<void> stop_server() override;
  void resume_server() override;
  void advance_clock(WallTime) override {}  // the operating system keeps the time
  Result<> power(management::PowerAction action) override;

 private:
  Supervisor(ServiceOptions options, management::Agent::Options agent, Dependencies dependencies);

  Server::Options server_options();
  void recover_and_start();
  Task<void> reset();
  Result<> erase_board();

  ServiceOptions options_;
  Dependencies dependencies_;
  management::Layout layout_;
  management::LogStore log_;
  os::World world_;
  WallTime built_;
  Scope scope_;
  Server server_;
  management::Agent agent_;
  boards::Heartbeat heartbeat_;
  std::unique_ptr<os::Operation> retry_;
  bool goes_down_ = false;
  bool ending_ = false;
};

}  // namespace tripod::appliance
