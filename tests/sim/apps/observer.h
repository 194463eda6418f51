#pragma once
// What happens to each workload when a board dies. It looks only at containers, disks and the
// addresses of Services, and knows no rule of scheduling, fencing or storage.

#include <map>
#include <string>

#include "tests/sim/apps/cluster.h"

namespace tripod::apps_sim {

struct Availability {
  bool served_before = false;
  bool was_interrupted = false;
  bool serves_after = false;
};

/// A workload serves while one of its containers runs, gets its writes acknowledged, and reaches
/// its backend.
struct Observation : Availability {
  /// By "host:port": its load balancer address, and the ports of the boards that had a container.
  std::map<std::string, Availability> ports = {};
  /// Something that its containers have written is on no board that is on.
  bool has_lost_data = false;
};

/// Cuts the board's power and runs the cluster for failover_time_max. The result has the workloads
/// that had a container before, by name.
std::map<std::string, Observation> observe_failure(Cluster& cluster, Board& victim);

}  // namespace tripod::apps_sim
