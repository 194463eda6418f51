#include "firmware/console/access/login_throttle.h"

#include <algorithm>

#include "platform/base/check.h"

namespace tripod::console {
namespace {

constexpr std::size_t throttled_addresses_max = 16;
constexpr int free_failures = 2;
constexpr std::chrono::seconds login_delay_max{60};
constexpr std::chrono::minutes failure_memory{10};

}  // namespace

Duration LoginThrottle::admit(const std::string& address, MonotonicTime now) {
  forget_old(now);
  const bool has_entry = failures_.contains(address) || failures_.size() < throttled_addresses_max;
  Failures& failures = failures_[has_entry ? address : ""];
  CHECK(failures_.size() <= throttled_addresses_max + 1);
  if (now < failures.next_attempt) return failures.next_attempt - now;
  failures.count = std::min(failures.count + 1, 16);
  failures.next_attempt = now;
  if (failures.count > free_failures)
    failures.next_attempt +=
        std::min(std::chrono::seconds(1 << (failures.count - free_failures)), login_delay_max);
  return {};
}

bool LoginThrottle::is_idle(MonotonicTime now) {
  forget_old(now);
  return failures_.empty();
}

void LoginThrottle::forget_old(MonotonicTime now) {
  std::erase_if(failures_, [&](const auto& entry) {
    return now - entry.second.next_attempt > failure_memory;
  });
}

}  // namespace tripod::console
