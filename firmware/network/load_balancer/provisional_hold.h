#pragma once
// Whether a node that no majority can confirm answers at an address. Pure: the time and the answers
// to its probes go in. README.md has the argument that two holders do not last.

#include <optional>

#include "platform/base/time.h"

namespace tripod::network {

class ProvisionalHold {
 public:
  static constexpr Duration probe_interval = Milliseconds(300);
  /// A vacant address is taken after this time, and a random part of the spread.
  static constexpr Duration vacancy_min = std::chrono::seconds(3);
  static constexpr Duration vacancy_spread = std::chrono::seconds(2);

  struct Probe {
    bool is_answered = false;  // by another machine, since the last probe
    bool is_elected = false;   // by the last record that this node has seen
    bool runs_pods = false;    // of a Service with this address
    std::uint64_t random = 0;
  };
  enum class Action : std::uint8_t { none, hold, release };

  /// A probe was sent now.
  Action on_probe(const Probe& probe, MonotonicTime now);

 private:
  std::optional<MonotonicTime> probed_at_;
  MonotonicTime vacant_at_;  // if nobody answers until then
  bool is_holding_ = false;
  bool has_yielded_ = false;
};

}  // namespace tripod::network
