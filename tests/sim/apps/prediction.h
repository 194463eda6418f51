#pragma once
// Asks the product for its verdicts, with what `tripod apps` would gather.

#include "firmware/apps/report.h"
#include "tests/sim/apps/cluster.h"

namespace tripod::apps_sim {

std::vector<apps::App> predict(Cluster& cluster);

}  // namespace tripod::apps_sim
