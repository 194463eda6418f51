#pragma once
// The console's two processes. Both take the settings file, the data directory and Status::run.

#include "firmware/admin/context.h"
#include "firmware/protocol/requests/programs.h"
#include "platform/linux/loop.h"

namespace tripod::console {

inline constexpr std::string_view job_command = protocol::RunConsoleJob::command;

/// Serves the socket on its standard input until it is idle.
operations::Command run_server(operations::Context* context, linux_os::Loop* loop,
                               protocol::RunConsoleServer request);
/// Runs or resumes the operation that the server has recorded.
operations::Command run_job(operations::Context* context, protocol::RunConsoleJob request);

}  // namespace tripod::console
