#pragma once
// The working directory of this process.

#include <string>

#include "platform/base/result.h"

namespace tripod::linux_os {

/// Relative paths and temporary files are in that folder from now on. Call it before other threads
/// start.
Result<> work_in_directory(const std::string& path);

}  // namespace tripod::linux_os
