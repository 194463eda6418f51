#pragma once
// `tripod address`: the address that all boards of a cluster share, while it runs.

#include <span>
#include <string>

#include "firmware/cli/commands/session.h"
#include "platform/linux/machine.h"

namespace tripod::cli {

inline constexpr std::string_view address_usage =
    "  address show [--kubeconfig admin.conf]          show the virtual IP and its holder\n"
    "  address set IP[,IP...] [--kubeconfig admin.conf]\n"
    "                                                  change the virtual IP without a restart,\n"
    "                                                  and update the kubeconfig\n"
    "  address remove [--kubeconfig admin.conf]        remove the virtual IP\n";

/// What to print on success; runs the loop while it lasts.
Result<std::string> address_command(linux_os::Machine& machine,
                                    std::span<const std::string> arguments);

/// Makes the session's kubeconfig, and what joining nodes are told, name `url`. `shared`: it is the
/// address of all boards.
Task<Result<>> publish_server(Session session, std::string url, bool shared);

}  // namespace tripod::cli
