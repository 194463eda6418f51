#pragma once
// The certificate that all consoles show at the virtual IP and under the cluster's names. A browser
// remembers an accepted warning for one certificate, so it is replaced only when it has to be.

#include <set>

#include "firmware/management/console/console_state.h"
#include "firmware/operations/client/authorities.h"

namespace tripod::operations {

using NameSet = std::set<std::string>;

/// The names in .local, and the cluster's DNS names in the certificate of an API server.
NameSet console_names(const std::string& api_certificate);
/// The same for a board, with its virtual IPs.
NameSet console_names(const Profile& profile);
/// The virtual IPs in force. `tripod address set` stores them in etcd, and in no profile.
NameSet virtual_ips_of(const Cluster& cluster);
/// Whether it lacks a name, is of another CA, or is not valid from now until three months ahead.
bool is_console_certificate_due(const std::string& certificate, const std::string& authority,
                                const NameSet& names, WallTime now);
Result<> issue_console_certificate(os::World world, const Authorities& authorities,
                                   const NameSet& names,
                                   management::ConsoleCredentials& credentials);
/// Afterwards the consoles that answer have one certificate that is not due. Passwords and
/// sessions stay. It needs an administrator's login, and no quorum.
Task<Result<>> renew_console_certificate(Context* context, const Cluster* cluster);

}  // namespace tripod::operations
