#pragma once
// The certificate of local hosts, and the Secret that holds it. Pure.

#include <set>

#include "platform/json/json.h"
#include "platform/pki/authority.h"

namespace tripod::controllers {

using HostSet = std::set<std::string>;

/// The label of the controller's objects. As an annotation, it names the Secret that was
/// issued, and with "false" it turns certificates off for an Ingress.
inline constexpr std::string_view local_certificate_mark = "tripod.dev/local-certificate";

/// Too slow for the loop thread.
Result<pki::KeyPair> issue_host_certificate(const pki::Authority& local, const HostSet& hosts,
                                            WallTime now, os::Entropy& entropy);
/// Whether it has other hosts, or a new one would have better dates. It checks no signature.
bool is_host_certificate_due(const std::string& certificate, const HostSet& hosts,
                             const pki::CertificateFacts& authority, WallTime now);

pki::KeyPair pair_in_secret(const json::Value& secret);
void fill_secret(json::Value& secret, const pki::KeyPair& pair, const std::string& authority_pem);
/// False once somebody has put another issuer's certificate into it, or has become its controller.
bool is_issued_secret(const json::Value& secret);

}  // namespace tripod::controllers
