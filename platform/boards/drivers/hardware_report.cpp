#include "platform/boards/drivers/hardware_report.h"

#include <sys/klog.h>

#include <algorithm>
#include <format>

#include "platform/base/text.h"
#include "platform/boards/disk/block_devices.h"
#include "platform/boards/drivers/drivers.h"
#include "platform/boards/system/files.h"

namespace tripod::boards {
namespace {

std::string attribute_text(const std::string& path) {
  Bytes text = read_text(path, 4096).value_or("");
  std::erase(text, '\0');
  return std::string(trim(text));
}

std::string describe_model() {
  std::string model = attribute_text("/proc/device-tree/model");
  if (model.empty()) model = attribute_text("/sys/class/dmi/id/product_name");
  return std::format("{}\nLinux {}, {}\n", model, attribute_text("/proc/sys/kernel/osrelease"),
                     attribute_text("/proc/cmdline"));
}

std::string describe_drivers() {
  const std::vector<std::string> missing = missing_drivers();
  std::string text = (missing.empty() ? "none" : join(missing, ", ")) + "\n";
  for (const char* folder :
       {"/sys/bus/pci/devices", "/sys/bus/usb/devices", "/sys/bus/platform/devices"}) {
    for (const std::string& name : os::empty_on_error(names_in(folder))) {
      const std::string device = std::format("{}/{}", folder, name);
      if (attribute_text(device + "/uevent").contains("DRIVER=")) continue;
      text += std::format("unbound: {} {}\n", name, attribute_text(device + "/modalias"));
    }
  }
  return text;
}

std::string describe_disks() {
  std::string text;
  const auto devices = block_devices("/sys");
  if (!devices) return devices.error().message + "\n";
  for (const BlockDevice& device : *devices) {
    const auto found = probe(device);
    text += std::format("{} {} MiB {}\n", device.node(), device.size_sectors >> 11,
                        found ? found->label : "");
  }
  for (const std::string& name : os::empty_on_error(names_in("/dev/disk/by-id"))) {
    const auto device = block_device_at("/dev/disk/by-id/" + name);
    if (device) text += std::format("/dev/disk/by-id/{} is {}\n", name, device->node());
  }
  return text;
}

std::string describe_links() {
  std::string text;
  for (const std::string& name : os::empty_on_error(names_in("/sys/class/net"))) {
    const std::string link = "/sys/class/net/" + name;
    if (os::empty_on_error(names_in(link + "/device")).empty()) continue;
    const std::string carrier = attribute_text(link + "/carrier");
    const char* state = carrier == "1" ? "link up" : "no link";
    text += std::format("{} {} {}\n", name, attribute_text(link + "/address"),
                        carrier.empty() ? "not configured" : state);
  }
  return text.empty() ? "none\n" : text;
}

std::string kernel_log(int bytes_max) {
  constexpr int read_all = 3;  // syslog(2): the newest lines that fit
  std::string text(static_cast<std::size_t>(bytes_max), '\0');
  text.resize(static_cast<std::size_t>(std::max(0, ::klogctl(read_all, text.data(), bytes_max))));
  return text;
}

}  // namespace

std::string describe_hardware(int kernel_log_bytes_max) {
  return std::format(
      "## Model\n{}\n## Disks\n{}\n## Network interfaces\n{}\n"
      "## Drivers that are not loaded\n{}\n## Kernel log\n{}",
      describe_model(), describe_disks(), describe_links(), describe_drivers(),
      kernel_log(kernel_log_bytes_max));
}

}  // namespace tripod::boards
