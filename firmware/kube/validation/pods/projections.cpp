// The sources clusterTrustBundle and podCertificate of a projected volume.

#include <algorithm>
#include <format>

#include "firmware/kube/validation/groups/certificates.h"
#include "firmware/kube/validation/pods/pods.h"
#include "platform/pki/key_request.h"

namespace tripod::kube::validation {
namespace {

/// "example.com/signer" of "example.com:signer:name".
std::string signer_of_bundle(std::string_view name) {
  const std::size_t end = name.rfind(':');
  std::string signer(name.substr(0, end == std::string_view::npos ? 0 : end));
  std::ranges::replace(signer, ':', '/');
  return signer;
}

}  // namespace

void check_trust_bundle_projection(const Scope& source) {
  if (source.has("name") && source.has("signerName")) {
    source.add(invalid(source.path, "only one of name and signerName may be used"));
  } else if (source.has("name")) {
    const std::string_view name = source.text("name");
    for (const std::string& complaint : check_trust_bundle_name(name, signer_of_bundle(name)))
      source.check("name", {"not a valid clustertrustbundlename: " + complaint});
    if (source.has("labelSelector")) {
      source.add(invalid(source.path.child("labelSelector"),
                         "labelSelector must be unset if name is specified"));
    }
  } else if (source.has("signerName")) {
    check_signer_name(source);
    validate_label_selector(source.find("labelSelector"), source.path.child("labelSelector"),
                            source.errors);
  } else {
    source.add(required(source.path, "either name or signerName must be specified"));
  }
}

void check_pod_certificate_projection(const Scope& source) {
  check_signer_name(source);
  check_user_annotations(source, "userAnnotations");
  if (!std::ranges::contains(pki::key_types, source.text("keyType"))) {
    source.add(not_supported(source.path.child("keyType"), source.text("keyType"),
                             std::vector(pki::key_types.begin(), pki::key_types.end())));
  }
  const auto seconds = json::get_int(source.value, "maxExpirationSeconds");
  const std::int64_t most = pod_certificate_seconds_max(source.text("signerName"));
  if (!seconds || (*seconds >= pod_certificate_seconds_min && *seconds <= most)) return;
  source.add(invalid(
      source.path.child("maxExpirationSeconds"), *seconds,
      std::format("if provided, maxExpirationSeconds must be {} {}", *seconds > most ? "<=" : ">=",
                  *seconds > most ? most : pod_certificate_seconds_min)));
}

}  // namespace tripod::kube::validation
