#pragma once
// The operating system of a supervisor on Linux.

#include "firmware/management/operating_system.h"
#include "platform/boards/net/mdns/service_discovery.h"
#include "platform/linux/machine.h"

namespace tripod::management {

class LinuxSystem final : public OperatingSystem {
 public:
  explicit LinuxSystem(linux_os::Machine& machine)
      : loop_(machine.loop()), world_(machine.world()), launcher_(&loop_), disk_lane_(loop_) {}

  /// Its owner calls reap() on SIGCHLD.
  boards::LinuxLauncher& launcher() override { return launcher_; }
  os::Lane& disk_lane() override { return disk_lane_; }
  FileAccess file_access() override { return FileAccess::of_linux(); }
  std::unique_ptr<ConsolePorts> make_console_ports(os::World world,
                                                   ConsolePorts::Options options) override {
    return make_linux_console_ports(loop_, world, launcher_, std::move(options));
  }
  void answer_discovery() override;

  void add_statistics(protocol::Status& status, const Layout& layout,
                      int server_pid) const override;
  std::vector<WriteCounter> sample_writes(const Layout& layout, int server_pid) const override;
  Result<boards::KernelLog> read_kernel_log(std::uint64_t first) const override;
  Result<protocol::SelftestReport> selftest(const Layout& layout, bool writes) const override;
  Result<json::Value> disk_usage(const Layout& layout, const std::string& path) const override;
  Result<> remove_from_disk(const Layout& layout, const std::string& path) const override;
  Result<protocol::FolderReport> list_claim_folders(const Layout& layout,
                                                    std::string_view directories) const override;
  Result<json::Value> measure_claim_folder(const Layout& layout,
                                           const std::string& path) const override;
  Result<std::string> set_claim_folder_aside(const std::string& path,
                                             std::uint32_t unique) const override;

 private:
  linux_os::Loop& loop_;
  os::World world_;
  boards::LinuxLauncher launcher_;
  linux_os::WorkerLane disk_lane_;
  std::optional<boards::ServiceResponder> discovery_;
};

}  // namespace tripod::management
