#pragma once
// Prepares a job that runs again after its board has restarted. Loop thread only.

#include "firmware/console/local_board.h"
#include "firmware/protocol/requests/any_request.h"

namespace tripod::console {

/// Asks the owner unless the restart was planned, and finishes the change of this board.
Task<Result<>> resume_job(Context* context, const LocalBoard* board,
                          const protocol::AnyRequest* request);

}  // namespace tripod::console
