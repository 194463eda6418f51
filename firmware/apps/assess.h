#pragma once
// What happens to each application when a board goes away. Pure.

#include "firmware/apps/report.h"
#include "firmware/apps/snapshot.h"

namespace tripod::apps {

enum class Outage : std::uint8_t {
  death,
  drain,    // its pods are evicted before it goes down in order
  restart,  // it goes down in order, and its pods wait for it
};

/// For the death of each board and each other node. Ordered by namespace, name and kind.
std::vector<App> assess(const Snapshot& snapshot);
/// For those boards going down one after another.
std::vector<Pause> predict_pauses(const Snapshot& snapshot, const std::vector<std::string>& boards,
                                  Outage outage);

}  // namespace tripod::apps
