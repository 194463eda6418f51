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

/// Until then, a removed worker would register its Node again, and the next command would count
/// on a removed member.
Task<Result<>> wait_until_removed_stops(Context* context, Board board);

}  // namespace tripod::operations
