#include "firmware/management/diagnostics/selftest.h"

#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"
#include "platform/boards/containers/pod_ground.h"
#include "platform/boards/disk/sync_probe.h"
#include "platform/boards/drivers/hardware_report.h"
#include "platform/boards/system/files.h"

namespace tripod::management {
namespace {

std::string sysfs_text(const std::string& path) {
  return std::string(trim(boards::read_text(path, 512).value_or("")));
}

std::int64_t sysfs_number(const std::string& path) {
  return std::max<std::int64_t>(to_number<std::int64_t>(sysfs_text(path)).value_or(0), 0);
}

/// The 16th number of the disk's statistics (Documentation/block/stat.rst).
std::int64_t flushes_of(const std::string& disk) {
  const std::string text = sysfs_text(disk + "/stat");
  auto fields = split(text, ' ');
  std::erase(fields, "");
  return fields.size() < 16 ? 0 : to_number<std::int64_t>(fields[15]).value_or(0);
}

}  // namespace

void measure_disk(os::Storage& storage, const Layout& layout, protocol::SelftestReport& report) {
  const std::string disk = "/sys/dev/block/" + boards::PodGround().disk(layout.data_dir).device;
  // Device mapper and md count no flushes.
  if (const auto slaves = os::empty_if_missing(storage.list(disk + "/slaves"));
      slaves && slaves->empty())
    report.write_cache = sysfs_text(disk + "/queue/write_cache");
  const std::int64_t before = flushes_of(disk);
  const auto times = boards::probe_syncs(layout.data_dir, 200, std::chrono::seconds(10));
  report.flushes = flushes_of(disk) - before;
  if (!times) report.disk_error = to_utf8(times.error().message);
  for (const Duration time : times.value_or(std::vector<Duration>()))
    report.sync_ms.push_back(std::chrono::duration<double, std::milli>(time).count());
  std::ranges::sort(report.sync_ms);
}

Result<> describe_machine(os::Storage& storage, protocol::SelftestReport& report) {
  report.hardware = to_utf8(boards::describe_hardware(192 << 10));
  for (const std::string& name : TRY(os::empty_if_missing(storage.list("/sys/class/net")))) {
    const std::string link = "/sys/class/net/" + name;
    if (!storage.exists(link + "/device") || sysfs_number(link + "/carrier") != 1) continue;
    const auto both_ways = [&](std::string_view counter) {
      return sysfs_number(std::format("{}/statistics/rx_{}", link, counter)) +
             sysfs_number(std::format("{}/statistics/tx_{}", link, counter));
    };
    report.links.push_back({name, sysfs_number(link + "/speed"),
                            sysfs_text(link + "/duplex") == "half", both_ways("packets"),
                            both_ways("errors")});
  }
  return {};
}

}  // namespace tripod::management
