#pragma once
// Keeps the copy of a namespace away from the data of its original. Pure.

#include "firmware/claims/objects/phases.h"

namespace tripod::operations::objects {

/// A workload that would write to a host path or share of the original, or that is configured with
/// one of its Services, is created stopped. If an operator or Flux would start it anyway, that
/// controller's object is refused. `from` is the original's namespace.
void stop_writers_of_shared_data(ObjectPlan& plan, std::string_view from);

}  // namespace tripod::operations::objects
