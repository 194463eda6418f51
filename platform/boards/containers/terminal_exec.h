#pragma once
// `crun exec` with a terminal, as os::Program. Loop thread only.

#include "platform/linux/local_program.h"

namespace tripod::boards {

/// `options` run crun; its last argument is the container. `socket_path` is free, and short.
Result<std::unique_ptr<os::Program>> exec_on_terminal(linux_os::Loop& loop,
                                                      linux_os::ChildProcess::Options options,
                                                      std::string socket_path,
                                                      os::ProgramObserver& observer);

}  // namespace tripod::boards
