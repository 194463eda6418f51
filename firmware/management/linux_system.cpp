#include "firmware/management/linux_system.h"

#include "firmware/management/backups/claim_folders.h"
#include "firmware/management/diagnostics/disk.h"
#include "firmware/management/diagnostics/selftest.h"
#include "firmware/management/protocol.h"
#include "firmware/management/writes/write_sample.h"
#include "platform/base/text.h"
#include "platform/boards/containers/pod_ground.h"
#include "platform/boards/disk/write_cache.h"
#include "platform/boards/net/route/own_addresses.h"
#include "platform/boards/system/machine_state.h"
#include "platform/sensors/sensors.h"

namespace tripod::management {
namespace {

protocol::NetworkStatus network_status() {
  std::vector<std::string> addresses;
  for (const auto& own : boards::own_addresses().value_or(std::vector<boards::OwnAddress>())) {
    if (!own.link.loopback && !own.address.ip.is_link_local())
      addresses.emplace_back(own.address.to_string());
  }
  std::vector<std::string_view> nameservers;
  const Bytes resolver = boards::read_text("/etc/resolv.conf").value_or("");
  for (const std::string_view line : split(resolver, '\n')) {
    const std::string_view ip = trim(line.substr(line.find(' ') + 1));
    if (line.starts_with("nameserver ") && boards::parse_ip(ip)) nameservers.push_back(ip);
  }
  return {std::move(addresses), boards::default_gateway(), join(nameservers, ", ")};
}

/// Counters of all processors. In /proc/stat the fourth and fifth are idle and waiting for a disk.
protocol::CpuStatus cpu_status() {
  const Bytes text = boards::read_text("/proc/stat", 256).value_or("");
  std::uint64_t total = 0;
  std::uint64_t busy = 0;
  int column = 0;
  for (const std::string_view field : split(text, ' ')) {
    const auto ticks = to_number<std::uint64_t>(field);
    if (!ticks || ++column > 8) continue;
    total += *ticks;
    if (column != 4 && column != 5) busy += *ticks;
  }
  return {busy, total};
}

}  // namespace

void LinuxSystem::answer_discovery() {
  if (!discovery_)
    discovery_.emplace(
        loop_, boards::DnsService{std::string(service_type), world_.board.hostname(), port});
  discovery_->join_links();
}

void LinuxSystem::add_statistics(protocol::Status& status, const Layout& layout,
                                 int server_pid) const {
  const boards::MemoryUse memory = boards::memory_use(server_pid);
  const os::DiskFacts disk = boards::PodGround().disk(layout.data_dir);
  const sensors::Readings readings = sensors::read_sensors(world_.storage, "/sys");
  status.uptime_s = boards::uptime().count() / 1000;
  status.network = network_status();
  status.cpu = cpu_status();
  status.memory = {memory.total_bytes, memory.available_bytes, memory.child_bytes,
                   memory.own_bytes};
  status.disk = {disk.total_bytes, disk.free_bytes, boards::unflushed_usb_disk_of(layout.data_dir)};
  status.celsius = readings.celsius;
  if (const auto found = sensors::diagnose(readings); found && found->problem)
    status.hardware_problem = found->message;
}

std::vector<WriteCounter> LinuxSystem::sample_writes(const Layout& layout, int server_pid) const {
  return management::sample_writes(world_.storage, layout, server_pid);
}

Result<boards::KernelLog> LinuxSystem::read_kernel_log(std::uint64_t first) const {
  return boards::read_kernel_log(first);
}

Result<protocol::SelftestReport> LinuxSystem::selftest(const Layout& layout, bool writes) const {
  protocol::SelftestReport report;
  if (writes) measure_disk(world_.storage, layout, report);
  TRY(describe_machine(world_.storage, report));
  return report;
}

Result<json::Value> LinuxSystem::disk_usage(const Layout& layout, const std::string& path) const {
  return management::disk_usage(world_.storage, layout, path);
}

Result<> LinuxSystem::remove_from_disk(const Layout& layout, const std::string& path) const {
  return management::remove_from_disk(layout, path);
}

Result<protocol::FolderReport> LinuxSystem::list_claim_folders(const Layout& layout,
                                                               std::string_view directories) const {
  return management::list_claim_folders(layout, directories);
}

Result<json::Value> LinuxSystem::measure_claim_folder(const Layout& layout,
                                                      const std::string& path) const {
  return management::measure_claim_folder(layout, path);
}

Result<std::string> LinuxSystem::set_claim_folder_aside(const std::string& path,
                                                        std::uint32_t unique) const {
  return management::set_claim_folder_aside(path, unique);
}

}  // namespace tripod::management
