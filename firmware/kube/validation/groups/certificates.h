#pragma once
// Rules that the kinds of certificates.k8s.io share with the projected volumes of pods.

#include "firmware/kube/validation/rules.h"

namespace tripod::kube::validation {

inline constexpr std::int64_t pod_certificate_seconds_min = 3600;
/// The longest lifetime that may be asked of that signer.
std::int64_t pod_certificate_seconds_max(std::string_view signer);

/// The field signerName, which is required.
void check_signer_name(const Scope& spec);
/// `signer` is empty for a bundle that belongs to none.
Complaints check_trust_bundle_name(std::string_view name, std::string_view signer);
/// The notes for a signer under `key`.
void check_user_annotations(const Scope& owner, std::string_view key);

void check_new_pod_certificate_request(const Scope& request);

}  // namespace tripod::kube::validation
