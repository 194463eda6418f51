#include "platform/boards/net/link/stall_detector.h"

#include <utility>

namespace tripod::boards {
namespace {

/// Longer than the 5 s after which many drivers reset their queue by themselves.
constexpr Duration stall_time = std::chrono::seconds(10);
constexpr Duration healed_time = std::chrono::seconds(60);
constexpr int bounces_before_reboot = 2;

}  // namespace

StallDetector::Action StallDetector::observe(bool has_carrier, PacketCounts counts,
                                             MonotonicTime now, bool may_reboot) {
  const bool has_sent = std::exchange(counts_, counts).sent != counts.sent;
  if (has_sent && now - bounced_at_ >= healed_time) bounces_ = 0;
  // A driver that has never counted a frame may not count at all.
  if (has_sent || !has_carrier || (counts.sent == 0 && bounces_ == 0)) {
    probed_at_.reset();
    return Action::none;
  }
  if (!probed_at_) {
    probed_at_ = now;
    received_at_probe_ = counts.received;
    return Action::probe;
  }
  if (now - *probed_at_ < stall_time) return Action::probe;
  if (bounces_ >= bounces_before_reboot) {
    if (may_reboot && counts.received != received_at_probe_) return Action::reboot;
    if (now - *probed_at_ < healed_time) return Action::probe;
  }
  probed_at_.reset();
  ++bounces_;
  bounced_at_ = now;
  return Action::bounce;
}

}  // namespace tripod::boards
