#pragma once
// Rules of what changes through subresources. Used by validation/*.cpp.

#include "firmware/kube/validation/rules.h"

namespace tripod::kube::validation {

/// What the numbers of a status have to do with each other.
void check_status(std::string_view kind, const Scope& object, const json::Value* old);

/// Of a CertificateSigningRequest's `status` subresource, which issues and does not approve.
void check_certificate_status(const Scope& request, const json::Value& old);
void check_pod_certificate_status(const Scope& request, const json::Value& old);
void check_device_claim_status(const Scope& claim, const json::Value* old);
void check_job_status(const Scope& job, const json::Value& old);
/// How many indexes a text like "1,3-5" names; they must rise, and be below `completions`.
Result<std::int64_t> count_indexes(std::string_view text, std::int64_t completions);

/// Changes of a pod's status, ephemeral containers or resources. True: nothing else need be said of
/// the change.
bool check_pod_part(const Scope& pod, const json::Value& old, std::string_view subresource);

}  // namespace tripod::kube::validation
