#pragma once
// Whether other pods can leave a pod without room, however they are placed. The exact answer is a
// bin-covering problem. This is a bound that errs only towards "they can". Pure.

#include <cstdint>
#include <vector>

namespace tripod::apps {

/// One number for each resource that the pod asks for.
using Demand = std::vector<std::int64_t>;

struct RivalDemand {
  Demand amounts;
  std::vector<std::size_t> nodes;  // where it may go, as indexes of `slack`
};

/// `slack`: for each node that takes the pod, what is left beside it.
bool may_fill_all(const std::vector<Demand>& slack, const std::vector<RivalDemand>& rivals);

}  // namespace tripod::apps
