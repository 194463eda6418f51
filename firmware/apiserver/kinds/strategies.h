#pragma once
// The functions that are a kind's own: what the server fills in or resets around a write, beyond
// defaults and validation (firmware/kube). Pure; the rows of rows.cpp point at them.

#include "firmware/apiserver/catalog/resource.h"

namespace tripod::apiserver::kinds {

// Pod
void create_pod(json::Value& pod, const WriteContext& context);
/// Of what the subresources ephemeralcontainers and resize ask for, only that.
void update_pod(json::Value& pod, const json::Value& old, const WriteContext& context);
void update_pod_status(json::Value& pod, const json::Value& old, const WriteContext& context);
std::int64_t pod_grace_seconds(const json::Value& pod, std::optional<std::int64_t> requested);
/// Sets spec.nodeName and the PodScheduled condition, as a Binding asks. 409 when it is bound or
/// being deleted.
kube::Outcome<> bind_pod(json::Value& pod, const json::Value& binding, WallTime now);

// Namespace
void create_namespace(json::Value& name_space, const WriteContext& context);
void update_namespace(json::Value& name_space, const json::Value& old, const WriteContext& context);
/// False for those the house cannot do without.
bool may_delete_namespace(std::string_view name);

// Workloads
void update_deployment_status(json::Value& deployment, const json::Value& old,
                              const WriteContext& context);

void create_stateful_set(json::Value& set, const WriteContext& context);
void update_stateful_set(json::Value& set, const json::Value& old, const WriteContext& context);

/// Labels the pods of a job, and selects them by these labels, unless spec.manualSelector says that
/// the user did.
void create_job(json::Value& job, const WriteContext& context);
inline constexpr std::array pod_template_content{std::string_view("template")};

// HorizontalPodAutoscaler: autoscaling/v1 over what is stored as autoscaling/v2
void autoscaler_to_v1(const Resource&, json::Value& autoscaler);
void autoscaler_from_v1(const Resource&, json::Value& autoscaler);
/// An older controller would leave a workload at zero replicas for good.
int minor_needed_by_autoscaler(const json::Value& autoscaler);

// PersistentVolume, PersistentVolumeClaim
void create_claim(json::Value& claim, const WriteContext& context);
void update_claim(json::Value& claim, const json::Value& old, const WriteContext& context);
/// An older controller would leave the condition Unused on a claim that is in use again.
int minor_needed_by_claim(const json::Value& claim);
void create_csi_driver(json::Value& driver, const WriteContext& context);
void update_csi_driver(json::Value& driver, const json::Value& old, const WriteContext& context);
/// A taint of a device gets the time at which it came: tolerations count from then.
void create_slice(json::Value& slice, const WriteContext& context);
void update_slice(json::Value& slice, const json::Value& old, const WriteContext& context);
void create_taint_rule(json::Value& rule, const WriteContext& context);
void update_taint_rule(json::Value& rule, const json::Value& old, const WriteContext& context);
void create_volume(json::Value& volume, const WriteContext& context);
void update_volume_status(json::Value& volume, const json::Value& old, const WriteContext& context);

// CertificateSigningRequest
/// The request names who made it, whatever the client wrote.
void create_signing_request(json::Value& request, const WriteContext& context);
void update_signing_request(json::Value& request, const json::Value& old,
                            const WriteContext& context);
/// `approval` changes the conditions Approved and Denied, `status` everything else.
void update_signing_status(json::Value& request, const json::Value& old,
                           const WriteContext& context);

inline constexpr std::array priority_class_content{std::string_view("value")};

// Service
void update_service(json::Value& service, const json::Value& old, const WriteContext& context);

// ServiceAccount
/// Of its secrets only the names are kept.
void create_account(json::Value& account, const WriteContext& context);
void update_account(json::Value& account, const json::Value& old, const WriteContext& context);

// Reviews: the question with its answer in `status`
Task<kube::Outcome<json::Value>> review_own_access(json::Value review, Caller, Judge*);
Task<kube::Outcome<json::Value>> review_access(json::Value review, Caller, Judge*);
Task<kube::Outcome<json::Value>> review_own_rules(json::Value review, Caller, Judge*);
Task<kube::Outcome<json::Value>> review_self(json::Value review, Caller, Judge*);
Task<kube::Outcome<json::Value>> review_token(json::Value review, Caller, Judge*);

// Event: events.k8s.io/v1 over what is stored as core/v1
void event_from_core(const Resource&, json::Value& event);
void event_to_core(const Resource&, json::Value& event);

// CustomResourceDefinition
void create_definition(json::Value& definition, const WriteContext& context);
void update_definition(json::Value& definition, const json::Value& old,
                       const WriteContext& context);
/// The definition stays until all objects of the kind are gone.
void delete_definition(json::Value& definition, const WriteContext& context);
void warn_of_definition(const json::Value& definition, const json::Value* old,
                        std::vector<std::string>& warnings);
inline constexpr std::string_view cleanup_finalizer = "customresourcecleanup.apiextensions.k8s.io";

// APIService
void create_api_service(json::Value& service, const WriteContext& context);
/// This server serves it, and is there to say so. False: it said that already.
bool say_local(json::Value& service, WallTime now);
json::Value serving_service(const json::Value& service, WallTime now);
json::Value availability(const json::Value& service, WallTime now);

// For several kinds
/// The status subresource changes no labels, annotations or finalizers.
void keep_metadata_in_status_update(json::Value& object, const json::Value& old,
                                    const WriteContext& context);
/// Of a view that differs from the stored version only in its name.
void set_served_version(const Resource& row, json::Value& object);
void set_stored_version(const Resource& row, json::Value& object);
/// Fills in a default that an earlier release did not know, if the object is new (`old` is null)
/// or has the field already. So an update to this release changes no stored object.
void fill_newer_default(json::Value& object, const json::Value* old, json::Path path,
                        json::Value value);

// Scale (autoscaling/v1) of a workload
json::Value scale_of(const Resource& row, const json::Value& workload);
kube::Outcome<> apply_scale(const Resource& row, json::Value& workload, const json::Value& scale);

}  // namespace tripod::apiserver::kinds
