#pragma once
// `tripod address`: the address that all boards of a cluster share, while it runs.

#include <span>
#include <string>

#include "firmware/cli/commands/session.h"
#include "platform/linux/machine.h"

namespace tripod::cli {

inline constexpr std::string_view address_usage =
    "  address show [--kubeconfig admin.conf]          which address all boards share, if any, "
    "and\n"
    "                                                  which of them has it\n"
    "  address set IP[,IP...] [--kubeconfig admin.conf]\n"
    "                                                  a new one, at once and without a restart;\n"
    "                                                  the kubeconfig names it then\n"
    "  address remove [--kubeconfig admin.conf]        gives it up\n";

/// What to print on success; runs the loop while it lasts.
Result<std::string> address_command(linux_os::Machine& machine,
                                    std::span<const std::string> arguments);

/// Makes the session's kubeconfig, and what joining nodes are told, name `url`. `shared`: it is the
/// address of all boards.
Task<Result<>> publish_server(Session session, std::string url, bool shared);

}  // namespace tripod::cli
