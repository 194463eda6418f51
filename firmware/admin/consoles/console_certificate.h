#pragma once
// The certificate that all consoles show at the virtual IP and under the cluster's names. A browser
// remembers an accepted warning for one certificate, so it is replaced only when it has to be.

#include <set>

#include "firmware/admin/changes/authorities.h"
#include "firmware/admin/consoles/local_ca.h"
#include "firmware/management/console/console_state.h"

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
/// The same for both shared certificates. `local_authority` is empty if it is not in use.
bool are_console_certificates_due(const management::ConsoleCredentials& credentials,
                                  const std::string& authority, const std::string& local_authority,
                                  const NameSet& names, WallTime now);
/// For those of `names` that the local CA permits.
Result<pki::KeyPair> issue_local_console_certificate(os::World world, const pki::Authority& local,
                                                     const NameSet& names);
/// Without `local`, the console uses only the cluster's CA.
Result<> issue_console_certificate(os::World world, const Authorities& authorities,
                                   const LocalCa& local, const NameSet& names,
                                   management::ConsoleCredentials& credentials);

bool consoles_use_local_ca(const Cluster& cluster);

enum class ConsoleSigner : std::uint8_t { unchanged, local_ca, cluster_ca };
/// Afterwards the consoles that answer have one certificate that is not due. Passwords and
/// sessions stay. It needs an administrator's login, and no quorum.
Task<Result<>> renew_console_certificate(Context* context, const Cluster* cluster,
                                         ConsoleSigner signer = ConsoleSigner::unchanged);

}  // namespace tripod::operations
