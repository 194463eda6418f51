#include "firmware/controllers/ingress/certificates/host_certificate.h"

#include <algorithm>

#include "firmware/kube/object.h"
#include "platform/base/check.h"
#include "platform/base/encoding/base64.h"
#include "platform/pki/local_authority.h"

namespace tripod::controllers {
namespace {

constexpr std::chrono::days host_certificate_lifetime{365};
/// A host may be longer than a common name, and clients read only the alternative names.
constexpr std::string_view host_common_name = "tripod application";

}  // namespace

Result<pki::KeyPair> issue_host_certificate(const pki::Authority& local, const HostSet& hosts,
                                            WallTime now, os::Entropy& entropy) {
  CHECK(!hosts.empty());
  if (!std::ranges::all_of(hosts, pki::is_local_name))
    return fail(ErrorCode::invalid, "the local CA may not sign for this name");
  const pki::CertificateFacts authority = TRY(pki::describe(local.pair().certificate_pem));
  if (now >= authority.not_after)
    return fail(ErrorCode::invalid, "the local CA has expired, or the board's clock is wrong");
  return local.issue({.common_name = std::string(host_common_name),
                      .names = {hosts.begin(), hosts.end()},
                      .server = true,
                      .lifetime = host_certificate_lifetime,
                      .since_authority = true},
                     std::max(now, authority.not_before), entropy);
}

bool is_host_certificate_due(const std::string& certificate, const HostSet& hosts,
                             const pki::CertificateFacts& authority, WallTime now) {
  const auto facts = pki::describe(certificate);
  if (!facts || HostSet(facts->names.begin(), facts->names.end()) != hosts) return true;
  // Such a clock is certainly wrong, and must not replace a certificate that may be good.
  if (now < authority.not_before) return false;
  return now < facts->not_before || now >= facts->not_after ||
         facts->not_after <
             std::min<WallTime>(now + host_certificate_lifetime / 3, authority.not_after);
}

pki::KeyPair pair_in_secret(const json::Value& secret) {
  return {from_base64(json::get_string(secret, "data", "tls.crt")).value_or(""),
          from_base64(json::get_string(secret, "data", "tls.key")).value_or("")};
}

void fill_secret(json::Value& secret, const pki::KeyPair& pair, const std::string& authority_pem) {
  kube::set_label(secret, local_certificate_mark, "true");
  kube::set_annotation(secret, local_certificate_mark, kube::key_of(secret));
  json::set(secret, {"type"}, json::Value("kubernetes.io/tls"));
  json::set(secret, {"data", "tls.crt"}, json::Value(to_base64(pair.certificate_pem)));
  json::set(secret, {"data", "tls.key"}, json::Value(to_base64(pair.key_pem)));
  json::set(secret, {"data", "ca.crt"}, json::Value(to_base64(authority_pem)));
}

bool is_issued_secret(const json::Value& secret) {
  if (kube::label(secret, local_certificate_mark) != "true" || kube::controller_of(secret))
    return false;
  const std::string certificate = pair_in_secret(secret).certificate_pem;
  if (const auto facts = pki::describe(certificate)) return facts->common_name == host_common_name;
  // It is damaged, unless it only has an algorithm that mbedTLS lacks, such as Ed25519.
  return !pki::has_other_subject(certificate, host_common_name);
}

}  // namespace tripod::controllers
