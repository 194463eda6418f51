#pragma once
// Slows a download in the background.

#include <cstdint>
#include <functional>

#include "platform/async/task.h"
#include "platform/base/result.h"

namespace tripod::kubelet {

/// Awaited after `bytes` were unpacked; an error ends the download. Empty: full speed.
using Throttle = std::function<Task<Result<>>(std::uint64_t bytes)>;

}  // namespace tripod::kubelet
