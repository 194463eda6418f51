#pragma once
// The console's two processes. Both take the settings file, the data directory and Status::run.

#include "firmware/operations/context.h"

namespace tripod::console {

inline constexpr std::string_view job_command = "console-job";

/// Serves the socket on its standard input until it is idle.
operations::Command run_server(operations::Context* context);
/// Runs or resumes the operation that the server has recorded.
operations::Command run_job(operations::Context* context);

}  // namespace tripod::console
