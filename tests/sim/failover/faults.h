#pragma once
// One seed of the simulation: random faults and actions of the owner, and then the recovery.

#include "tests/sim/failover/cluster.h"

namespace tripod::storage::sim {

struct Outcome {
  std::string violation;
  std::uint64_t trace_hash = 0;
  int failovers = 0;
  int dropped_disks = 0;
  int lost_cards = 0;
  int rescues = 0;             // by the owner
  int survivors = 0;           // kept copies with writes that the volume lacks
  int unprotected_writes = 0;  // see Acknowledged
};

Outcome run_with_faults(std::uint64_t seed, Bug bug);

}  // namespace tripod::storage::sim
