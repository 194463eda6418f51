// PodCertificateRequests: what a node may ask for, and what a signer may answer. The checks that
// need the clock or the caller are in the API server's admission plugin PodCertificateSigning.

#include <algorithm>
#include <format>

#include "firmware/kube/object.h"
#include "firmware/kube/validation/groups/certificates.h"
#include "firmware/kube/validation/parts.h"
#include "platform/base/encoding/base64.h"
#include "platform/base/text.h"
#include "platform/json/items.h"
#include "platform/pki/key_request.h"
#include "platform/pki/pem.h"

namespace tripod::kube::validation {
namespace {

constexpr std::size_t key_request_bytes_max = 10 * 1024;
constexpr std::size_t user_annotations_bytes_max = 256 * 1024;
constexpr std::chrono::minutes refresh_margin{10};  // from both ends of the validity

Bytes key_request_of(const json::Value& spec) {
  return from_base64(json::get_string(spec, "stubPKCS10Request")).value_or(Bytes());
}

void check_outcome_conditions(const Scope& status) {
  check_conditions(status);
  status.each("conditions", [](const Scope& condition, std::size_t index) {
    condition.one_of("type", {"Issued", "Denied", "Failed"});
    condition.one_of("status", {"True"});
    if (index == 0) return;
    condition.check(
        "type",
        {R"(There may be at most one condition with type "Issued", "Denied", or "Failed")"});
  });
}

/// Empty if the chain is well-formed and begins with a certificate for that key.
std::string_view objection_to_chain(const std::vector<pki::PemBlock>& chain, BytesView public_key) {
  if (chain.empty()) return "issued certificate chain must contain at least one certificate";
  for (const pki::PemBlock& block : chain) {
    if (block.label != pki::certificate_label)
      return "issued certificate chain must consist entirely of CERTIFICATE PEM blocks";
    if (pki::summarize_certificate(block.der)) continue;
    return &block == chain.data() ? "leaf certificate does not parse as valid X.509"
                                  : "intermediate certificate does not parse as valid X.509";
  }
  const pki::CertificateSummary leaf = *pki::summarize_certificate(chain.front().der);
  for (const std::string& name : leaf.dns_names) {
    if (name.empty() || name.contains("..") || name.starts_with('.') || name.ends_with('.'))
      return "leaf certificate should not contain a DNSName with an empty label";
  }
  return leaf.public_key == public_key
             ? ""
             : "leaf certificate was not issued to the requested public key";
}

void check_validity(const Scope& status, const pki::CertificateSummary& leaf,
                    std::chrono::seconds lifetime_max) {
  bool has_all = status.require(
      "beginRefreshAt", "must be present and in the range [notbefore+10min, notafter-10min]");
  for (const std::string_view key : {"notBefore", "notAfter"})
    has_all &= status.require(key, "must be present and consistent with the issued certificate");
  if (!has_all) return;
  const auto demand = [&status](bool holds, std::string_view key, std::string_view why) {
    if (!holds) status.add(invalid(status.path.child(key), why));
  };
  const auto refresh_at = time_at(status.value, {"beginRefreshAt"});
  demand(time_at(status.value, {"notBefore"}) == leaf.not_before, "notBefore",
         "must be set to the NotBefore time encoded in the leaf certificate");
  demand(time_at(status.value, {"notAfter"}) == leaf.not_after, "notAfter",
         "must be set to the NotAfter time encoded in the leaf certificate");
  demand(leaf.not_after - leaf.not_before >= std::chrono::seconds(pod_certificate_seconds_min),
         "certificateChain", "leaf certificate lifetime must be >= 1 hour");
  demand(leaf.not_after - leaf.not_before <= lifetime_max, "certificateChain",
         std::format("leaf certificate lifetime must be <= spec.maxExpirationSeconds ({})",
                     lifetime_max.count()));
  demand(refresh_at >= leaf.not_before + refresh_margin, "beginRefreshAt",
         "must be at least 10 minutes after status.notBefore");
  demand(refresh_at <= leaf.not_after - refresh_margin, "beginRefreshAt",
         "must be at least 10 minutes before status.notAfter");
}

void check_issued(const Scope& status, const json::Value& spec) {
  const std::vector<pki::PemBlock> chain = pki::read_pem(status.text("certificateChain"));
  const std::string_view why =
      objection_to_chain(chain, pki::public_key_of_request(key_request_of(spec)));
  if (!why.empty()) return status.add(invalid(status.path.child("certificateChain"), why));
  check_validity(status, *pki::summarize_certificate(chain.front().der),
                 std::chrono::seconds(json::get_int(spec, "maxExpirationSeconds").value_or(0)));
}

}  // namespace

std::int64_t pod_certificate_seconds_max(std::string_view signer) {
  const std::string_view domain = signer.substr(0, signer.find('/'));
  const bool is_of_kubernetes = domain == "kubernetes.io" || domain.ends_with(".kubernetes.io");
  return std::chrono::seconds(std::chrono::days(is_of_kubernetes ? 1 : 91)).count();
}

void check_user_annotations(const Scope& owner, std::string_view key) {
  owner.with(key, [](const Scope& annotations) {
    std::size_t bytes = 0;
    for (const auto& [name, value] : annotations.value.get_object()) {
      bytes += name.size() + json::as_string(value).size();
      const std::string_view text = name;
      const Complaints complaints =
          text.contains('/')
              ? check_qualified_name(lower(text))
              : Complaints{R"(must be a domain-prefixed key (such as "acme.io/foo"))"};
      for (const std::string& complaint : complaints)
        annotations.add(invalid(annotations.path, text, complaint));
    }
    if (bytes > user_annotations_bytes_max)
      annotations.add(too_long(annotations.path, user_annotations_bytes_max));
  });
}

void check_new_pod_certificate_request(const Scope& request) {
  request.require("spec");
  request.with("spec", [](const Scope& spec) {
    check_signer_name(spec);
    check_user_annotations(spec, "unverifiedUserAnnotations");
    const std::int64_t seconds = json::get_int(spec.value, "maxExpirationSeconds").value_or(0);
    const std::int64_t most = pod_certificate_seconds_max(spec.text("signerName"));
    if (seconds < pod_certificate_seconds_min || seconds > most) {
      spec.add(
          invalid(spec.path.child("maxExpirationSeconds"), seconds,
                  std::format("must be in the range [{}, {}]", pod_certificate_seconds_min, most)));
    }
    const FieldPath path = spec.path.child("stubPKCS10Request");
    const Bytes key_request = key_request_of(spec.value);
    if (key_request.size() > key_request_bytes_max)
      return spec.add(too_long(path, key_request_bytes_max));
    if (const Result<> verified = pki::verify_key_request(key_request); !verified)
      spec.add(invalid(path, verified.error().message));
  });
}

void check_pod_certificate_status(const Scope& request, const json::Value& old) {
  if (json::equal_semantic(request.find("status"), json::find(old, "status"))) return;
  if (!json::items_of(old, "status", "conditions").empty()) {
    return request.add(
        invalid("status", "immutable after PodCertificateRequest is issued, denied, or failed"));
  }
  request.with("status", [&](const Scope& status) {
    check_outcome_conditions(status);
    if (!status.errors.empty()) return;
    if (condition(request.value, "Issued")) return check_issued(status, *json::find(old, "spec"));
    if (json::items_of(status.value, "conditions").empty()) {
      status.add(invalid(
          status.path,
          R"(status is immutable unless transitioning to "Issued", "Denied", or "Failed")"));
    } else if (status.value.get_object().size() > 1) {
      status.add(invalid(status.path,
                         "non-condition status fields must be empty when denying or failing the "
                         "PodCertificateRequest"));
    }
  });
}

}  // namespace tripod::kube::validation
