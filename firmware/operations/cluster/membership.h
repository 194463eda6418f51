#pragma once
// How a board becomes a member, for `board add`, `board replace` and `recover`.

#include "firmware/operations/provisioning/steps.h"

namespace tripod::operations {

struct JoinOptions {
  SpareChoice spares = {};
  TextList settings = {};
  Drain drain = {};
  Overrides overrides = {};
};

/// Makes `target` the member of that name, with a new copy of the data. The board joins by a
/// token, and so finishes by itself after a power cut.
Task<Result<>> rejoin(Context* context, const Cluster* cluster, Member member, Board target,
                      const JoinOptions* options);

}  // namespace tripod::operations
