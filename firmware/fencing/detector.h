#pragma once
// One board's view of whether another node is to be fenced. Pure.
//
// Rounds are counted, not seconds, and only while this board has a quorum. So a node is never
// blamed for the time in which this board stood still, or in which it could not have objected.

#include <optional>

#include "firmware/kube/nodes/fencing.h"

namespace tripod::fencing {

using kube::fencing::Phase;

inline constexpr Duration round_period = std::chrono::milliseconds(500);

enum class Pings : std::uint8_t {
  answered,
  silent,
  never,    // no answer since this process began: it may be off, booting, or behind a firewall
  unknown,  // it is not pinged
};

struct Observation {
  Phase phase = Phase::off;
  std::string version = {};     // of the Node
  bool is_unreachable = false;  // its Ready condition is Unknown
  Pings pings = Pings::unknown;
  bool has_quorum = false;
};

class Detector {
 public:
  /// Once a round. The phase to write, on condition that the Node still has that version.
  std::optional<Phase> on_round(const Observation& node);

  /// At once, when the phase becomes `suspected`: an objection takes less than a round.
  void on_suspected();

 private:
  int unchanged_ = 0;  // rounds, like the others
  int silent_ = 0;
  int answered_ = 0;
  int unreachable_ = 0;
  int never_answered_ = 0;            // with a quorum, not in a row
  bool lives_without_pings_ = false;  // it has changed its phase although it never answered
  Phase phase_ = Phase::off;
  int hold_off_ = 0;  // after a suspicion: only the link to this board may be broken
};

}  // namespace tripod::fencing
