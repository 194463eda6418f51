// Who may approve and sign which certificate requests, what none may ask for, and who may publish
// a signer's trust bundle.

#include <algorithm>
#include <format>

#include "firmware/apiserver/admission/plugins/plugins.h"
#include "firmware/kube/object.h"
#include "platform/base/encoding/base64.h"
#include "platform/pki/authority.h"

namespace tripod::apiserver::admission {

namespace {

constexpr kube::GroupResource requests{"certificates.k8s.io", "certificatesigningrequests"};
constexpr kube::GroupResource trust_bundles{"certificates.k8s.io", "clustertrustbundles"};
constexpr kube::GroupResource signers{"certificates.k8s.io", "signers"};
constexpr std::string_view client_signer = "kubernetes.io/kube-apiserver-client";

/// The right is given for one signer, or for all of its domain.
bool has_right(Write& write, std::string_view verb, std::string_view signer) {
  const std::string_view domain = signer.substr(0, signer.find('/'));
  return write.cluster.may(verb, signers, signer) ||
         write.cluster.may(verb, signers, std::format("{}/*", domain));
}

kube::Outcome<> check_right(Write& write, std::string_view verb) {
  const std::string_view signer = json::get_string(*write.old, "spec", "signerName");
  if (has_right(write, verb, signer)) return {};
  return write.refuse(std::format("user not permitted to {} requests with signerName {}", verb,
                                  kube::go_quote(signer)));
}

/// The garbage collector changes owners and finalizers, and needs no right on the signer for that.
bool changes_trust(const Write& write) {
  const auto changes = [&write](json::Path path) {
    return !json::equal_semantic(json::find(*write.old, path), json::find(write.object, path));
  };
  return !write.old || changes({"spec"}) || changes({"metadata", "labels"}) ||
         changes({"metadata", "annotations"});
}

bool is_about(const Write& write, std::string_view subresource) {
  return write.old && write.context.subresource == subresource &&
         write.row.group_resource() == requests;
}

}  // namespace

kube::Outcome<> check_approver(Write& write) {
  if (!is_about(write, "approval")) return {};
  return check_right(write, "approve");
}

kube::Outcome<> check_signer(Write& write) {
  if (!is_about(write, "status")) return {};
  const bool same =
      std::ranges::all_of(std::initializer_list<std::string_view>{"certificate", "conditions"},
                          [&](std::string_view key) {
                            return json::equal_semantic(json::find(*write.old, "status", key),
                                                        json::find(write.object, "status", key));
                          });
  if (same) return {};
  return check_right(write, "sign");
}

kube::Outcome<> check_attester(Write& write) {
  if (!write.is_of(trust_bundles) || !changes_trust(write)) return {};
  const std::string_view signer = json::get_string(write.object, "spec", "signerName");
  if (signer.empty() || has_right(write, "attest", signer)) return {};
  return write.refuse(
      std::format("user not permitted to attest for signerName {}", kube::go_quote(signer)));
}

kube::Outcome<> check_pod_certificate_signer(Write& write) {
  if (write.context.subresource != "status" ||
      write.row.group_resource() != pod_certificate_requests ||
      json::equal_semantic(json::find(*write.old, "status"), json::find(write.object, "status")))
    return {};
  const auto refuse = [&write](kube::FieldError error) {
    return std::unexpected(kube::errors::invalid(write.row.kind.group_kind(), write.object_name(),
                                                 {std::move(error)}));
  };
  const std::string_view signer = json::get_string(*write.old, "spec", "signerName");
  if (!has_right(write, "sign", signer)) {
    return refuse(kube::forbidden(
        "spec.signerName",
        std::format("User {} is not permitted to \"sign\" for signer {}",
                    kube::go_quote(write.context.user.user), kube::go_quote(signer))));
  }
  constexpr std::chrono::minutes clock_skew_max{5};
  const WallTime now = write.context.now;
  const WallTime begins = kube::time_at(write.object, {"status", "notBefore"}).value_or(now);
  if (begins > now - clock_skew_max && begins < now + clock_skew_max) return {};
  return refuse(kube::invalid("status.notBefore", to_rfc3339(begins),
                              "must be set to within 5 minutes of kube-apiserver's current time"));
}

kube::Outcome<> check_subject(Write& write) {
  if (!write.creates(requests) ||
      json::get_string(write.object, "spec", "signerName") != client_signer)
    return {};
  const auto pem = from_base64(json::get_string(write.object, "spec", "request"));
  const auto groups = pki::requested_organizations(pem.value_or(Bytes()));
  if (!groups) return write.refuse(std::format("failed to parse CSR: {}", groups.error().message));
  if (std::ranges::find(*groups, "system:masters") == groups->end()) return {};
  return write.refuse(
      std::format("use of {} signer with system:masters group is not allowed", client_signer));
}

}  // namespace tripod::apiserver::admission
