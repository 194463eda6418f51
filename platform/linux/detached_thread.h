#pragma once
// A thread for one call that may hang in the kernel. Nobody waits for it, and it takes no signals.

#include <functional>

namespace tripod::linux_os {

using ThreadWork = std::move_only_function<void()>;

/// Returns the work if there is no thread to be had.
[[nodiscard]] ThreadWork start_detached(ThreadWork work);

}  // namespace tripod::linux_os
