#pragma once
// How fast pods may be evicted from the failed nodes of each zone. When many nodes of a zone fail
// together, the cause is seldom in the nodes, and evicting would do more harm than waiting. Pure.

#include <map>
#include <string>

#include "platform/json/json.h"

namespace tripod::controllers {

/// Nodes per second, and when each rate applies.
struct EvictionRates {
  double normal = 0.1;
  double secondary = 0.01;  // of a large zone that is unhealthy; a small one evicts nothing
  int large_zone_size = 50;
  double unhealthy_threshold = 0.55;
};

/// "region/zone" by the node's labels; "/" for all nodes without them.
std::string zone_of(const json::Value& node);

class ZoneCensus {
 public:
  /// Nodes with the label node.kubernetes.io/exclude-disruption do not count.
  void add(const json::Value& node, bool is_ready);

  /// No node of any zone is ready: probably it is the control plane that is cut off.
  bool all_failed() const;
  /// Nodes per second; 0: none.
  double eviction_rate(const std::string& zone, const EvictionRates& rates) const;

 private:
  struct Counts {
    int all = 0;
    int failed = 0;
  };
  std::map<std::string, Counts> zones_;
};

}  // namespace tripod::controllers
