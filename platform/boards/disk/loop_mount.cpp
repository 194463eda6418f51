#include "platform/boards/disk/loop_mount.h"

#include <fcntl.h>
#include <linux/loop.h>
#include <sys/ioctl.h>
#include <sys/mount.h>

#include <format>

#include "platform/boards/system/files.h"

namespace tripod::boards {

Result<> mount_squashfs(const std::string& file, const std::string& point) {
  const auto image = TRY(open_file(file, O_RDONLY));
  const auto control = TRY(open_file("/dev/loop-control", O_RDWR));
  const int number = ::ioctl(control.get(), LOOP_CTL_GET_FREE);
  if (number < 0) return os_failure("finding a free loop device");
  const std::string node = std::format("/dev/loop{}", number);
  const auto device = TRY(open_file(node, O_RDONLY));
  loop_config config{};
  config.fd = static_cast<unsigned>(image.get());
  config.info.lo_flags = LO_FLAGS_READ_ONLY | LO_FLAGS_AUTOCLEAR;
  if (::ioctl(device.get(), LOOP_CONFIGURE, &config) != 0) return os_failure("attaching " + file);
  TRY(make_folders(point, 0755));
  if (::mount(node.c_str(), point.c_str(), "squashfs", MS_RDONLY | MS_NOSUID | MS_NODEV, "") != 0)
    return os_failure("mounting " + file);
  return {};
}

}  // namespace tripod::boards
