#pragma once
// Asks whether a name is free before it is used, and announces it (RFC 6762, sections 8 and 9). A
// name that is taken is asked for again each minute, and never replaced by another. Pure.

#include <optional>

#include "platform/base/time.h"
#include "platform/boards/net/mdns/mdns_message.h"

namespace tripod::boards {

class MdnsProbe {
 public:
  enum class Step : std::uint8_t { probe, announce };

  /// Gives the name up until the probes that begin at `first` stay unanswered.
  void restart(MonotonicTime first);
  /// To be called at wake(): what to send now.
  Step on_time(MonotonicTime now);
  /// Another host has answered for the name.
  void on_conflict(MonotonicTime now);
  /// Another host probes for the name, too. The one with the later addresses goes first.
  void on_other_probe(std::vector<Ip> own, std::vector<Ip> others, MonotonicTime now);

  std::optional<MonotonicTime> wake() const { return wake_; }
  bool owns_name() const { return sent_ > probe_count; }

 private:
  static constexpr int probe_count = 3;

  int sent_ = 0;  // probes, then announcements
  std::optional<MonotonicTime> wake_;
};

}  // namespace tripod::boards
