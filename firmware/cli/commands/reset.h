#pragma once
// `tripod reset`: a board that is no process 1, made new: leaves its cluster when it can, and
// removes what it keeps. (A board that is process 1 has the file factory-reset on its boot
// partition for that.)

#include <span>
#include <string>

#include "firmware/protocol/requests/boards.h"
#include "platform/linux/machine.h"

namespace tripod::cli {

/// What to print on success; shows its plan, and asks on standard input unless --yes.
Result<std::string> reset_command(linux_os::Machine& machine,
                                  const protocol::ResetThisBoard& request);

}  // namespace tripod::cli
