#include "firmware/management/writes/write_sample.h"

#include <algorithm>
#include <format>

#include "platform/base/encoding/utf8.h"
#include "platform/boards/disk/write_counters.h"
#include "platform/os/listing.h"

namespace tripod::management {
namespace {

struct WriteSample {
  os::Storage& storage;
  std::map<std::string, std::string> disk_by_device;
  std::vector<WriteCounter> counters;

  /// A counter that cannot be read is left out of the sample, which does not count it as zero.
  std::vector<std::string> readable_names(const std::string& folder) {
    return os::empty_on_error(storage.list(folder));
  }

  /// Those that were never written are left out: empty card readers, and the boot areas of eMMC.
  void add_disks(const std::string& data_disk) {
    for (const std::string& name : readable_names("/sys/block")) {
      if (name != data_disk && !boards::is_physical_disk(name)) continue;
      const auto disk = boards::read_disk_counter(name);
      if (!disk || disk->written_bytes == 0) continue;
      disk_by_device.emplace(disk->device, name);
      counters.push_back({name, "", "", disk->written_bytes});
    }
  }

  void add(const std::string& disk, const std::string& writer, const std::string& source,
           std::optional<std::uint64_t> bytes) {
    if (bytes && std::ranges::contains(counters, disk, &WriteCounter::disk))
      counters.push_back({disk, writer, source, *bytes});
  }

  void add_logs(const std::string& disk, const std::string& pod, const std::string& folder) {
    for (const std::string& container : readable_names(folder)) {
      for (const std::string& name : readable_names(std::format("{}/{}", folder, container))) {
        const auto file = boards::read_file_size(std::format("{}/{}/{}", folder, container, name));
        if (file) add(disk, "logs of " + pod, std::format("{} {}", pod, file->inode), file->bytes);
      }
    }
  }

  /// The folders of the logs are named NAMESPACE_NAME_UID.
  void add_pods(const kubelet::Options& options) {
    const std::string log_disk = boards::disk_of(options.log_folder);
    const std::string groups = boards::io_group_folder(options.cgroup_root + "/kubepods");
    for (const std::string& folder : readable_names(options.log_folder)) {
      if (std::ranges::count(folder, '_') != 2) continue;
      const std::string uid = folder.substr(folder.rfind('_') + 1);
      std::string pod = to_utf8(folder.substr(0, folder.rfind('_')));
      std::ranges::replace(pod, '_', '/');
      add_logs(log_disk, pod, std::format("{}/{}", options.log_folder, folder));
      for (const std::string_view qos_class : {"", "/burstable", "/besteffort"}) {
        const std::string group = std::format("{}{}/pod{}", groups, qos_class, uid);
        for (const auto& [device, bytes] : boards::group_written_bytes(group))
          add(disk_by_device[device], "pod " + pod, group, bytes);
      }
    }
  }
};

}  // namespace

std::vector<WriteCounter> sample_writes(os::Storage& storage, const Layout& layout,
                                        int server_pid) {
  const auto text = storage.read_file(layout.state("last-good.ini"), ini::file_bytes_max);
  const auto config = node::load_config(text.value_or(""), layout.settings_file, {});
  std::string data_disk = config ? boards::disk_of(config->etcd.options.data_dir) : "";
  if (data_disk.empty()) data_disk = boards::disk_of(layout.data_dir);
  WriteSample sample{storage};
  sample.add_disks(data_disk);
  sample.add(data_disk, "tripod", std::to_string(server_pid),
             boards::process_written_bytes(server_pid));
  if (config && config->has(node::Role::kubelet)) sample.add_pods(config->kubelet.options);
  return std::move(sample.counters);
}

}  // namespace tripod::management
