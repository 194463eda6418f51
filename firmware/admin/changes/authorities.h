#pragma once
// The cluster's two certificate authorities in the hands of a command, and the kubeconfigs that it
// writes with them.

#include "firmware/admin/boards/inventory.h"
#include "firmware/management/console/console_state.h"
#include "platform/pki/authority.h"

namespace tripod::operations {

struct Authorities {
  pki::Authority kubernetes;
  pki::Authority etcd;

  /// From PREFIXca.crt, PREFIXca.key, PREFIXetcd-ca.crt and PREFIXetcd-ca.key.
  static Result<Authorities> read(os::World world, const std::string& prefix);
  Result<> write(os::World world, const std::string& prefix) const;
  /// Of a board that signs.
  static Result<Authorities> of(os::World world, const Profile& profile);
};

/// Those in the context's home, if they are this cluster's.
Result<Authorities> local_authorities(const Context& context);
/// From a board that signs, else the local ones.
Task<Result<Authorities>> find_authorities(Context* context, const Cluster* cluster);

/// Valid since the authority is, so that a board whose clock is behind accepts it.
Result<pki::KeyPair> issue(os::World world, const pki::Authority& authority,
                           pki::CertificateRequest request);
/// New keys and certificates for the board, with the names that they had. `api_names` are added to
/// the API server's. Certificates of other authorities stay.
Result<> reissue(os::World world, Profile& profile, const Authorities& authorities,
                 const std::vector<std::string>& api_names = {});

std::string kubeconfig_text(const std::string& server, const std::string& authority_pem,
                            const std::string& user, const pki::KeyPair& pair);
/// Logs in with a new administrator's certificate. Returns its kubeconfig.
Result<std::string> log_in_as(Context& context, const Authorities& authorities,
                              const std::string& server, const std::string& user);
/// Fails unless update_kubeconfig() can renew the user's certificate.
Result<> check_kubeconfig_is_editable(const Context& context);
/// Gives the user's kubeconfig, and admin.conf in --dir, this authority, and a new certificate of
/// `signer` unless that is null. The rest of the files stays.
Result<> update_kubeconfig(Context& context, const std::string& authority_pem,
                           const pki::Authority* signer);

std::optional<management::ConsoleCredentials> console_credentials_in(const Profile& profile);
/// The CA that a browser needs for this board's console at `host`.
std::string console_authority(const Profile& profile, const std::string& host);

}  // namespace tripod::operations
