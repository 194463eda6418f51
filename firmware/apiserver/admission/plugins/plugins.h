#pragma once
// The functions of the plugins in ../admission.cpp, each under the name of what it does. Pure but
// for what they ask of the cluster.

#include "firmware/apiserver/admission/write.h"
#include "firmware/kube/field_error.h"

namespace tripod::apiserver::admission {

// NamespaceLifecycle; which namespaces may not be deleted is said by their row.
kube::Outcome<> enter_namespace(Write& write);

// LimitRanger
kube::Outcome<> set_default_limits(Write& write);
kube::Outcome<> check_limits(Write& write);

// ServiceAccount
kube::Outcome<> attach_account(Write& write);
kube::Outcome<> check_account(Write& write);

// TaintNodesByCondition, AlwaysPullImages, Priority, DefaultTolerationSeconds, RuntimeClass,
// PodTopologyLabels
kube::Outcome<> taint_new_node(Write& write);
kube::Outcome<> always_pull(Write& write);
kube::Outcome<> check_always_pull(Write& write);
kube::Outcome<> set_priority(Write& write);
kube::Outcome<> check_priority_class(Write& write);
/// The two that the system's own pods have are not deleted.
kube::Outcome<> keep_priority_class(Write& write);
kube::Outcome<> tolerate_failing_nodes(Write& write);
kube::Outcome<> apply_runtime_class(Write& write);
kube::Outcome<> check_runtime_class(Write& write);
kube::Outcome<> label_with_topology(Write& write);

// DeviceAdminAccess, DeviceStatus, ConversionCABundle; in Kubernetes these are part of the
// validation
kube::Outcome<> check_admin_access(Write& write);
kube::Outcome<> drop_deallocated_devices(Write& write);
kube::Outcome<> check_claim_status_rights(Write& write);
kube::Outcome<> check_conversion_ca_bundle(Write& write);

// PodResizeValidator, NodeDeclaredFeatureValidator
kube::Outcome<> warn_of_resize_mistakes(Write& write);
kube::Outcome<> check_pod_resize(Write& write);
kube::Outcome<> check_declared_features(Write& write);

// NodeRestriction
kube::Outcome<> check_node_touches(Write& write);
kube::Outcome<> check_node_writes(Write& write);
/// Requests that store no object of their own: evictions, bindings and tokens.
kube::Outcome<> check_node_requests(Write& write);

// PodSecurity
kube::Outcome<> check_pod_security(Write& write);
/// What is wrong with Exemptions::defaults.
kube::FieldErrors check_pod_security_defaults(const json::Value& defaults);

// EventRateLimit
kube::Outcome<> limit_events(Write& write);

// DefaultStorageClass, DefaultIngressClass, StorageObjectInUseProtection,
// PersistentVolumeClaimResize
kube::Outcome<> set_storage_class(Write& write);
kube::Outcome<> warn_of_replaced_class(Write& write);
kube::Outcome<> set_ingress_class(Write& write);
kube::Outcome<> protect_storage(Write& write);
kube::Outcome<> check_claim_growth(Write& write);
// SharedClaimWarning and DataSourceWarning, which are tripod's own and refuse nothing
kube::Outcome<> warn_of_dropped_source(Write& write);
kube::Outcome<> warn_of_shared_claims(Write& write);

// LocalNames, which is tripod's own
kube::Outcome<> check_local_names(Write& write);

// CertificateApproval, CertificateSigning, CertificateSubjectRestriction
kube::Outcome<> check_approver(Write& write);
kube::Outcome<> check_signer(Write& write);
kube::Outcome<> check_subject(Write& write);
// ClusterTrustBundleAttest; PodCertificateSigning, which in Kubernetes is part of the validation
kube::Outcome<> check_attester(Write& write);
kube::Outcome<> check_pod_certificate_signer(Write& write);

// ValidatingAdmissionPolicy
kube::Outcome<> change_by_policies(Write& write);
kube::Outcome<> ask_policies(Write& write);

// ResourceQuota
kube::Outcome<> charge_quotas(Write& write);

}  // namespace tripod::apiserver::admission
