#pragma once
// What is wrong with an application already, before a further board dies. Pure.

#include "firmware/apps/model/routes.h"

namespace tripod::apps {

/// The first node that has one of its pods and is not ready. Empty if there is none.
std::string unready_node_of(const Snapshot& snapshot, const Workload& workload);
/// Whole sentences, for the command line and the page.
std::string warnings_of(const Snapshot& snapshot, const Services& services,
                        const Workload& workload);

}  // namespace tripod::apps
