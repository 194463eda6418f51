#include "platform/boards/disk/write_cache.h"

#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <array>
#include <climits>
#include <cstdlib>
#include <format>

#include "platform/base/text.h"
#include "platform/boards/system/files.h"

namespace tripod::boards {
namespace {

std::string sysfs_value(const std::string& folder, std::string_view name) {
  return std::string(trim(read_text(std::format("{}/{}", folder, name), 64).value_or("")));
}

}  // namespace

std::string unflushed_usb_disk_of(const std::string& path) {
  struct stat file{};
  if (::stat(path.c_str(), &file) != 0) return {};
  return unflushed_usb_disk_at(
      std::format("/sys/dev/block/{}:{}", major(file.st_dev), minor(file.st_dev)));
}

std::string unflushed_usb_disk_at(const std::string& device_folder) {
  std::array<char, PATH_MAX> resolved{};
  if (::realpath(device_folder.c_str(), resolved.data()) == nullptr) return {};
  // Encrypted and logical volumes name the devices below them.
  for (const std::string& lower : os::empty_on_error(names_in(device_folder + "/slaves"))) {
    std::string found = unflushed_usb_disk_at(std::format("{}/slaves/{}", device_folder, lower));
    if (!found.empty()) return found;
  }
  // Above a partition is its disk, and above that the USB device.
  std::string cache;
  for (std::string folder = resolved.data(); !folder.empty(); folder.resize(folder.rfind('/'))) {
    if (cache.empty()) cache = sysfs_value(folder, "queue/write_cache");
    if (cache == "write back") return {};
    if (const std::string vendor = sysfs_value(folder, "idVendor");
        !vendor.empty() && !cache.empty())
      return std::format("{}:{}", vendor, sysfs_value(folder, "idProduct"));
  }
  return {};
}

}  // namespace tripod::boards
