#pragma once
// Commands that speak to a cluster's API with an admin's kubeconfig:
//
//   tripod token create|list|delete   bootstrap tokens, by which boards and nodes join
//   tripod token new-key              another key signs the tokens of service accounts
//   tripod secrets rewrite            after encryption-provider-config has changed

#include <span>
#include <string>

#include "firmware/cli/commands/init.h"
#include "firmware/cli/commands/session.h"
#include "platform/linux/machine.h"

namespace tripod::cli {

inline constexpr std::string_view api_usage =
    "  token create [--kubeconfig admin.conf] [--ttl 24h] [--description TEXT] [--token TOKEN]\n"
    "       [--nodes] [--board NAME=IP/PREFIX [--gateway IP] [--nameservers IP,...]\n"
    "       [--ntp-servers NAME,...] [--service-cidr 10.96.0.0/16] [--virtual-ip IP]\n"
    "       [--load-balancer-pool FIRST-LAST,...] [--encrypt-secrets] [--pods]]\n"
    "                                                  a token by which boards join, as lines for\n"
    "                                                  tripod.ini, or with --board as that "
    "board's\n"
    "                                                  whole file; --nodes: kubelets, not boards\n"
    "  token list [--kubeconfig admin.conf]            list the tokens\n"
    "  token delete ID [--kubeconfig admin.conf]       revoke a token\n"
    "  token new-key [--kubeconfig admin.conf]         a new key signs tokens of service\n"
    "                                                  accounts; older tokens stay valid\n"
    "  secrets rewrite [--kubeconfig admin.conf]       re-encrypt objects stored with an old key\n"
    "                                                  or unencrypted\n";

/// What to print on success; runs the loop while it lasts. `command` is "token" or "secrets".
Result<std::string> api_command(linux_os::Machine& machine, std::string_view command,
                                std::span<const std::string> arguments);

/// For one board, valid for a day.
Task<Result<JoinLines>> create_join_token(Session session, std::string description);
Task<Result<std::string>> remove_join_token(Session session, const JoinLines& lines);
/// `not_found` if there is none of that name.
Task<Result<json::Value>> remove_member(Session session, const std::string& name);
/// False if there is none of that name.
Task<Result<bool>> remove_node(Session session, std::string name);

}  // namespace tripod::cli
