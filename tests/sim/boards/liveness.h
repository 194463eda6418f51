#pragma once
// Liveness of whole boards under one seed. tests/sim/README.md has the phases and their limits.

#include <string>

#include "platform/base/time.h"

namespace tripod::node::sim {

struct Report {
  bool slow_card_timing = false;
  /// In election timeouts: from the repair of the majority to the last change or failed write.
  double settled_after = 0;
  /// The same, from the loss of the quorum until no board of the minority reports one.
  double no_quorum_after = 0;
  std::uint64_t trace_hash = 0;
  std::string scenario;
  std::string violation;  // empty: none
};

/// Leaks the cluster, and aborts if a board does: call it in a process of its own.
Report check_liveness(std::uint64_t seed);

}  // namespace tripod::node::sim
