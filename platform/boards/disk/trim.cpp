#include "platform/boards/disk/trim.h"

#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>

#include <cerrno>

#include "platform/boards/system/files.h"

namespace tripod::boards {

Result<std::optional<std::uint64_t>> trim_range(const std::string& point, std::uint64_t offset,
                                                std::uint64_t bytes) {
  const Descriptor root = TRY(open_file(point, O_RDONLY | O_DIRECTORY));
  fstrim_range range{.start = offset, .len = bytes, .minlen = 1 << 20};  // flash erases no less
  if (::ioctl(root.get(), FITRIM, &range) == 0) return range.len;
  if (errno == EINVAL && offset > 0) return std::nullopt;
  return os_failure("trimming " + point);
}

}  // namespace tripod::boards
