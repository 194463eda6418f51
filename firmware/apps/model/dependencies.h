#pragma once
// Infers which Services an application needs, from the environment and arguments of its pods. Pure.

#include "firmware/apps/model/routes.h"

namespace tripod::apps {

struct Dependency {
  const Service* service = nullptr;
  const Pod* pod = nullptr;  // if the name is that of one pod behind it

  bool operator==(const Dependency&) const = default;
};

/// With those that their applications need in turn. It leaves out an application's own Services,
/// and those without a selector.
using Dependencies = std::map<const Workload*, std::vector<Dependency>>;

Dependencies infer_dependencies(const Snapshot& snapshot, const std::vector<Workload>& workloads,
                                const Services& services);

}  // namespace tripod::apps
