#pragma once
// Asks whether a name is free before it is used, and announces it (RFC 6762, sections 8 and 9). A
// name that is taken is asked for again each minute, and the caller may choose another.
//
// Peers (MdnsOwner) elect one of them by the same probes. The others stand by: they probe again
// when they have not heard it for a while, or when a query stays unanswered. Pure.

#include <optional>

#include "platform/base/time.h"
#include "platform/boards/net/mdns/mdns_message.h"

namespace tripod::boards {

enum class MdnsHolder : std::uint8_t { unknown, self, peer, stranger };

/// Another host that claims the name.
struct MdnsRival {
  bool is_peer = false;
  std::strong_ordering priority = std::strong_ordering::equal;  // compared with this host's

  static MdnsRival of(const MdnsOwner& own, const MdnsOwner& other);
};

class MdnsProbe {
 public:
  enum class Step : std::uint8_t { probe, announce };

  /// Gives the name up until the probes that begin at `first` stay unanswered.
  void restart(MonotonicTime first);
  /// To be called at wake(): what to send now.
  Step on_time(MonotonicTime now);
  /// Another host has answered for the name.
  void on_conflict(MonotonicTime now, MdnsRival rival = {});
  /// Another host probes for the name, too. The one with the later addresses goes first.
  void on_other_probe(std::vector<Ip> own, std::vector<Ip> others, MonotonicTime now,
                      MdnsRival rival = {});
  /// Somebody asks for the name.
  void on_query(MonotonicTime now);

  std::optional<MonotonicTime> wake() const { return wake_; }
  bool owns_name() const { return sent_ > probe_count; }
  /// The outcome of the last probes.
  MdnsHolder holder() const { return holder_; }

 private:
  static constexpr int probe_count = 3;

  void yield_to(MdnsRival rival, MonotonicTime now);

  MdnsHolder holder_ = MdnsHolder::unknown;
  int sent_ = 0;  // probes, then announcements
  std::optional<MonotonicTime> wake_;
};

}  // namespace tripod::boards
