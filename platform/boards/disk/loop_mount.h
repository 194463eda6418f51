#pragma once
// A SquashFS in a file, mounted through a loop device. Blocks; for process 1.

#include <string>

#include "platform/base/result.h"

namespace tripod::boards {

/// Read-only, with programs allowed. Makes the mount point.
Result<> mount_squashfs(const std::string& file, const std::string& point);

}  // namespace tripod::boards
