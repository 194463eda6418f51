#pragma once
// Notices that an Ethernet controller has a carrier but sends nothing. Pure.
//
// A controller finishes with a frame whether or not anybody takes it. So a dead switch is no stall,
// unless it sends pause frames. A reboot also needs frames that arrive.

#include <optional>

#include "platform/base/time.h"
#include "platform/boards/net/link/ethtool.h"

namespace tripod::boards {

class StallDetector {
 public:
  /// `probe`: queue a frame, since the interface may only be idle.
  enum class Action : std::uint8_t { none, probe, bounce, reboot };

  /// Every few seconds.
  Action observe(bool has_carrier, PacketCounts counts, MonotonicTime now, bool may_reboot = true);

 private:
  PacketCounts counts_;
  std::optional<MonotonicTime> probed_at_;  // with nothing sent since
  std::uint64_t received_at_probe_ = 0;
  int bounces_ = 0;  // that have not helped for long
  MonotonicTime bounced_at_;
};

}  // namespace tripod::boards
