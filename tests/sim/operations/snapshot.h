#pragma once
// All that a refusal must leave as it is.

#include "tests/sim/operations/testbed.h"

namespace tripod::operations::sim {

using Snapshot = std::map<std::string, Bytes>;

/// None while the boards change by themselves.
std::optional<Snapshot> take_snapshot(Testbed& testbed);
/// Records a violation if anything differs from `before`.
void check_unchanged(Testbed& testbed, const Snapshot& before, const std::string& refusal);

}  // namespace tripod::operations::sim
