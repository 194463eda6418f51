#pragma once
// What a supervisor needs of its operating system besides os::World. LinuxSystem is the real one.

#include "firmware/management/console/console_ports.h"
#include "firmware/management/healing/file_healer.h"
#include "firmware/management/writes/write_history.h"
#include "firmware/protocol/claims.h"

namespace tripod::management {

class OperatingSystem {
 public:
  virtual ~OperatingSystem() = default;

  // Loop thread only.
  virtual boards::Launcher& launcher() = 0;
  /// For work that may take minutes, such as a walk over volumes.
  virtual os::Lane& disk_lane() = 0;
  virtual FileAccess file_access() = 0;
  virtual std::unique_ptr<ConsolePorts> make_console_ports(os::World world,
                                                           ConsolePorts::Options options) = 0;
  /// Answers the discovery of boards, on the interfaces that have an address now.
  virtual void answer_discovery() = 0;

  // These block, and may be called on any thread.
  /// Sets uptime, addresses, CPU, memory, disk space and sensors.
  virtual void add_statistics(protocol::Status& status, const Layout& layout,
                              int server_pid) const = 0;
  virtual std::vector<WriteCounter> sample_writes(const Layout& layout, int server_pid) const = 0;
  virtual Result<boards::KernelLog> read_kernel_log(std::uint64_t first) const = 0;
  virtual Result<protocol::SelftestReport> selftest(const Layout& layout, bool writes) const = 0;
  // See diagnostics/disk.h.
  virtual Result<json::Value> disk_usage(const Layout& layout, const std::string& path) const = 0;
  virtual Result<> remove_from_disk(const Layout& layout, const std::string& path) const = 0;
  // See backups/claim_folders.h.
  virtual Result<protocol::FolderReport> list_claim_folders(const Layout& layout,
                                                            std::string_view directories) const = 0;
  virtual Result<json::Value> measure_claim_folder(const Layout& layout,
                                                   const std::string& path) const = 0;
  virtual Result<std::string> set_claim_folder_aside(const std::string& path,
                                                     std::uint32_t unique) const = 0;
};

}  // namespace tripod::management
