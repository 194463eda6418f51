#pragma once
// What happens to each workload when a board dies. It looks only at containers and disks, and knows
// no rule of scheduling, fencing or storage.

#include <map>
#include <string>

#include "tests/sim/apps/cluster.h"

namespace tripod::apps_sim {

/// A workload serves while one of its containers runs and gets its writes acknowledged.
struct Observation {
  bool served_before = false;
  bool was_interrupted = false;
  bool serves_after = false;
  /// Something that its containers have written is on no board that is on.
  bool has_lost_data = false;
};

/// Cuts the board's power and runs the cluster for failover_time_max. The result has the workloads
/// that had a container before, by name.
std::map<std::string, Observation> observe_failure(Cluster& cluster, Board& victim);

}  // namespace tripod::apps_sim
