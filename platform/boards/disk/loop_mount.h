#pragma once
// Loop devices, and a SquashFS mounted through one. Calls block.

#include <string>

#include "platform/boards/system/files.h"

namespace tripod::boards {

/// It is detached when its last user closes it.
struct LoopDevice {
  std::string node;
  Descriptor descriptor;
};
/// A writable one bypasses the page cache, where the file system allows that.
Result<LoopDevice> attach_loop(const Descriptor& file, bool writable, std::uint64_t offset = 0);

/// Read-only, with programs allowed. Makes the mount point.
Result<> mount_squashfs(const std::string& file, const std::string& point);

}  // namespace tripod::boards
