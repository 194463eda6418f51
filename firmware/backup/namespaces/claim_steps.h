#pragma once
// Gives a new claim its volume and its data. It can be repeated after an interruption.

#include "firmware/backup/namespaces/namespace_plan.h"

namespace tripod::operations {

/// The claim exists. One that gets data is bound when this succeeds.
Task<Result<>> provide_claim(NamespaceRestore* restore, PlannedClaim* claim);

}  // namespace tripod::operations
