#include "platform/boards/disk/loop_mount.h"

#include <fcntl.h>
#include <linux/loop.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <unistd.h>

#include <format>

#include "platform/boards/system/files.h"

namespace tripod::boards {

Result<LoopDevice> attach_loop(const Descriptor& file, bool writable, std::uint64_t offset) {
  const auto control = TRY(open_file("/dev/loop-control", O_RDWR));
  loop_config config{};
  config.fd = static_cast<unsigned>(file.get());
  config.block_size = 512;
  config.info.lo_offset = offset;
  config.info.lo_flags = (writable ? LO_FLAGS_DIRECT_IO : LO_FLAGS_READ_ONLY) | LO_FLAGS_AUTOCLEAR;
  // Another process may take the free device first.
  for (int tries_left = 100;; --tries_left) {
    const int number = ::ioctl(control.get(), LOOP_CTL_GET_FREE);
    if (number < 0) return os_failure("finding a free loop device");
    const std::string node = std::format("/dev/loop{}", number);
    auto device = TRY(open_file(node, writable ? O_RDWR : O_RDONLY));
    if (::ioctl(device.get(), LOOP_CONFIGURE, &config) == 0)
      return LoopDevice{node, std::move(device)};
    if (errno != EBUSY || tries_left == 0) return os_failure("attaching " + node);
    ::usleep(20'000);
  }
}

Result<> mount_squashfs(const std::string& file, const std::string& point) {
  const auto image = TRY(open_file(file, O_RDONLY));
  const auto [node, device] = TRY(attach_loop(image, false));
  TRY(make_folders(point, 0755));
  if (::mount(node.c_str(), point.c_str(), "squashfs", MS_RDONLY | MS_NOSUID | MS_NODEV, "") != 0)
    return os_failure("mounting " + file);
  return {};
}

}  // namespace tripod::boards
