#pragma once
// Rows of certificates.k8s.io. For rows.cpp.

#include "firmware/apiserver/kinds/columns.h"
#include "firmware/apiserver/kinds/strategies.h"
#include "firmware/apiserver/printers/printers.h"

namespace tripod::apiserver::rows {

namespace certificate_columns {

inline constexpr std::array signing_request{
    columns::name,
    columns::age,
    Column{"SignerName", "string", "", 0, "Who is to sign.", "spec.signerName", Show::value,
           "<none>"},
    Column{"Requestor", "string", "", 0, "Who asks.", "spec.username"},
    Column{"RequestedDuration", "string", "", 0, "For how long.", "spec.expirationSeconds",
           Show::duration, "<none>"},
    Column{.name = "Condition",
           .type = "string",
           .description = "Approved, denied, issued.",
           .make = printers::signing_condition},
};
inline constexpr std::array trust_bundle{
    columns::name, Column{"SignerName", "string", "", 0, "The signer whose CAs these are.",
                          "spec.signerName", Show::value, "<none>"}};
inline constexpr std::array pod_request{
    columns::name,
    Column{"PodName", "string", "", 0, "The pod that gets the certificate.", "spec.podName"},
    Column{"ServiceAccountName", "string", "", 0, "The pod's service account.",
           "spec.serviceAccountName"},
    Column{"NodeName", "string", "", 0, "The node that asks.", "spec.nodeName"},
    Column{"SignerName", "string", "", 0, "The signer that should answer.", "spec.signerName"},
    Column{.name = "State",
           .type = "string",
           .description = "Pending, Issued, Denied or Failed.",
           .make = printers::pod_certificate_state},
    Column{"UnverifiedUserAnnotations", "string", "", 1, "The pod's notes for the signer.",
           "spec.unverifiedUserAnnotations", Show::labels, "<none>"},
};

}  // namespace certificate_columns

inline constexpr std::array short_requests{std::string_view("csr")};
inline constexpr std::array signer_fields{SelectableField{"spec.signerName"}};
inline constexpr std::array pod_request_fields{SelectableField{"spec.signerName"},
                                               SelectableField{"spec.podName"},
                                               SelectableField{"spec.nodeName"}};

inline constexpr std::array certificates{
    Resource{.kind = {"certificates.k8s.io", "v1", "CertificateSigningRequest"},
             .plural = "certificatesigningrequests",
             .singular = "certificatesigningrequest",
             .short_names = short_requests,
             .namespaced = false,
             .storage_prefix = "/registry/certificatesigningrequests/",
             .columns = certificate_columns::signing_request,
             .fields = signer_fields,
             .has_status = true,
             .has_approval = true,
             .prepare_create = kinds::create_signing_request,
             .prepare_update = kinds::update_signing_request,
             .prepare_status = kinds::update_signing_status},
    Resource{.kind = {"certificates.k8s.io", "v1", "ClusterTrustBundle"},
             .plural = "clustertrustbundles",
             .singular = "clustertrustbundle",
             .namespaced = false,
             .storage_prefix = "/registry/clustertrustbundles/",
             .columns = certificate_columns::trust_bundle,
             .fields = signer_fields,
             .unconditional_update = false},
    Resource{.kind = {"certificates.k8s.io", "v1", "PodCertificateRequest"},
             .plural = "podcertificaterequests",
             .singular = "podcertificaterequest",
             .storage_prefix = "/registry/podcertificaterequests/",
             .columns = certificate_columns::pod_request,
             .fields = pod_request_fields,
             .has_status = true,
             .unconditional_update = false,
             .prepare_status = kinds::keep_metadata_in_status_update,
             // An older board ignores the requests, and renewals must go on beside it.
             .minor_needed = [](const json::Value&) { return 0; }},
};

}  // namespace tripod::apiserver::rows
