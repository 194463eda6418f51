// CertificateSigningRequests and ClusterTrustBundles: what their tables of ../../schema cannot say.

#include "firmware/kube/validation/groups/certificates.h"

#include <algorithm>
#include <format>
#include <map>

#include "firmware/kube/object.h"
#include "firmware/kube/validation/parts.h"
#include "platform/base/encoding/base64.h"
#include "platform/json/items.h"
#include "platform/pki/pem.h"

namespace tripod::kube::validation {
namespace {

void check_certificate_request(const Scope& request) {
  request.with("spec", [](const Scope& spec) {
    const auto pem = from_base64(spec.text("request"));
    if (!pem || !pem->contains("-----BEGIN CERTIFICATE REQUEST-----")) {
      spec.add(invalid(spec.path.child("request"), spec.text("request"),
                       "PEM block type must be CERTIFICATE REQUEST"));
    }
    if (spec.text("signerName") == "kubernetes.io/legacy-unknown")
      return spec.check("signerName",
                        {"the legacy signerName is not allowed via this API version"});
    check_signer_name(spec);
  });
}

constexpr std::string_view final_conditions[] = {"Approved", "Denied", "Failed"};

std::ptrdiff_t count_conditions(const json::Value& request, std::string_view type) {
  return std::ranges::count_if(
      json::items_of(request, "status", "conditions"),
      [type](const json::Value& condition) { return json::get_string(condition, "type") == type; });
}

void check_final_conditions(const Scope& request) {
  request.with("status", [](const Scope& status) {
    std::string_view decision;
    status.each("conditions", [&](const Scope& condition, std::size_t) {
      const std::string_view type = condition.text("type");
      if (!std::ranges::contains(final_conditions, type)) return;
      if (const auto value = condition.text("status"); !value.empty() && value != "True")
        condition.add(not_supported(condition.path.child("status"), value, {"True"}));
      if (type == "Failed") return;
      if (decision.empty()) decision = type;
      if (decision == type) return;
      status.add(invalid(status.path.child("conditions"), type,
                         "Approved and Denied conditions are mutually exclusive"));
    });
  });
}

void check_conditions_update(const Scope& request, const json::Value& old) {
  check_what_is_new(request, &old, check_final_conditions);
  for (const std::string_view type : final_conditions) {
    if (count_conditions(request.value, type) >= count_conditions(old, type)) continue;
    request.add(forbidden("status.conditions",
                          std::format("updates may not remove a condition of type \"{}\"", type)));
  }
}

void check_certificate_request_update(const Scope& request, const json::Value& old) {
  check_conditions_update(request, old);
  const json::Value* before = json::find(old, "spec");
  request.with("spec", [before](const Scope& spec) {
    if (before && !json::equal_semantic(&spec.value, before))
      spec.add(invalid(spec.path, spec.value, immutable_wording));
  });
}

/// Empty if the block is a CA's certificate.
std::string objection_to_anchor(const pki::PemBlock& block) {
  if (block.label != pki::certificate_label)
    return std::format("has bad block type: {:.64}", block.label);
  if (block.has_headers) return "has PEM block headers";
  const auto certificate = pki::summarize_certificate(block.der);
  if (!certificate) return "does not parse as X.509";
  return certificate->is_authority ? "" : "does not have the CA bit set";
}

void check_trust_anchors(const Scope& spec) {
  const auto refuse = [&spec](std::string_view why) {
    spec.add(invalid(spec.path.child("trustBundle"), "<value omitted>", why));
  };
  const std::vector<pki::PemBlock> blocks = pki::read_pem(spec.text("trustBundle"));
  if (blocks.empty()) refuse("at least one trust anchor must be provided");
  // Also one that is indented or damaged, and so is no block.
  if (spec.text("trustBundle").contains("PRIVATE KEY-----"))
    refuse("has a private key, which every service account could read");
  std::map<BytesView, std::size_t> first_places;
  for (std::size_t i = 0; i < blocks.size(); ++i) {
    if (const std::string why = objection_to_anchor(blocks[i]); !why.empty()) {
      refuse(std::format("entry {} {}", i, why));
    } else if (const auto [first, is_new] = first_places.emplace(blocks[i].der, i); !is_new) {
      refuse(std::format("duplicate trust anchor (indices [{} {}])", first->second, i));
    }
  }
}

void check_trust_bundle(const Scope& bundle) {
  const json::Value none = json::Object();
  const Scope spec = bundle.at("spec", bundle.has("spec") ? *bundle.find("spec") : none);
  const std::string_view signer = spec.text("signerName");
  bundle.with("metadata", [signer](const Scope& meta) {
    meta.check("name", check_trust_bundle_name(meta.text("name"), signer));
  });
  if (!signer.empty()) check_signer_name(spec);
  check_trust_anchors(spec);
}

constexpr KindRules certificate_kinds[] = {
    {"certificates.k8s.io", "CertificateSigningRequest", check_path_segment,
     check_certificate_request, check_certificate_request_update},
    {"certificates.k8s.io", "ClusterTrustBundle", check_path_segment, check_trust_bundle, nullptr},
    {"certificates.k8s.io", "PodCertificateRequest", check_dns1123_subdomain, nullptr, nullptr,
     check_new_pod_certificate_request},
};

}  // namespace

void check_signer_name(const Scope& spec) {
  const FieldPath path = spec.path.child("signerName");
  if (!spec.require("signerName")) return;
  const std::string_view name = spec.text("signerName");
  const std::size_t slash = name.find('/');
  if (slash == std::string_view::npos || name.find('/', slash + 1) != std::string_view::npos) {
    spec.add(invalid(path, name,
                     "must be a fully qualified domain and path of the form "
                     "'example.com/signer-name'"));
    return;
  }
  const std::string_view domain = name.substr(0, slash);
  for (std::string_view part : {domain, name.substr(slash + 1)}) {
    for (const std::string& complaint : check_dns1123_subdomain(part))
      spec.add(invalid(path, part, complaint));
  }
  if (!domain.contains('.')) {
    spec.add(
        invalid(path, domain, "should be a domain with at least two segments separated by dots"));
  }
}

Complaints check_trust_bundle_name(std::string_view name, std::string_view signer) {
  if (signer.empty() && name.contains(':'))
    return {"ClusterTrustBundle without signer name must not have \":\" in its name"};
  std::string prefix = signer.empty() ? "" : std::format("{}:", signer);
  std::ranges::replace(prefix, '/', ':');
  if (name.starts_with(prefix)) return check_dns1123_subdomain(name.substr(prefix.size()));
  return {std::format("ClusterTrustBundle for signerName {} must be named with prefix {}", signer,
                      prefix)};
}

void check_certificate_status(const Scope& request, const json::Value& old) {
  check_conditions_update(request, old);
  for (const std::string_view type : {"Approved", "Denied"}) {
    if (count_conditions(request.value, type) <= count_conditions(old, type)) continue;
    request.add(forbidden("status.conditions",
                          std::format("updates may not add a condition of type \"{}\"", type)));
  }
  const std::string_view issued = json::get_string(old, "status", "certificate");
  if (!issued.empty() && json::get_string(request.value, "status", "certificate") != issued) {
    request.add(
        forbidden("status.certificate", "updates may not modify existing certificate content"));
  }
}

std::span<const KindRules> certificate_rules() {
  return certificate_kinds;
}

}  // namespace tripod::kube::validation
