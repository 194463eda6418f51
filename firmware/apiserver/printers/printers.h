#pragma once
// The cells of one row of a Table, per kind: what `kubectl get` and `kubectl get -o wide` show. The
// columns stand in the kind's row (kinds/); cells come in the same order. Pure.

#include "platform/base/time.h"
#include "platform/json/json.h"

namespace tripod::apiserver::printers {

void pod(const json::Value& object, WallTime now, json::Array& out);
void node(const json::Value& object, WallTime now, json::Array& out);
void service(const json::Value& object, WallTime now, json::Array& out);
void endpoints(const json::Value& object, WallTime now, json::Array& out);
void endpoint_slice(const json::Value& object, WallTime now, json::Array& out);
void component(const json::Value& object, WallTime now, json::Array& out);
void config_map(const json::Value& object, WallTime now, json::Array& out);
void secret(const json::Value& object, WallTime now, json::Array& out);
void name_space(const json::Value& object, WallTime now, json::Array& out);
void event(const json::Value& object, WallTime now, json::Array& out);
void lease(const json::Value& object, WallTime now, json::Array& out);
void deployment(const json::Value& object, WallTime now, json::Array& out);
/// ReplicaSet and ReplicationController.
void replicas(const json::Value& object, WallTime now, json::Array& out);

// Single cells, for columns that no path describes (Column::make).

json::Value phase(const json::Value& object, WallTime now);  // "Terminating" while it is deleted
json::Value volume_modes(const json::Value& object, WallTime now);
json::Value volume_claim(const json::Value& object, WallTime now);
json::Value claim_modes(const json::Value& object, WallTime now);
json::Value storage_class_name(const json::Value& object, WallTime now);
json::Value token_audiences(const json::Value& object, WallTime now);

json::Value controller(const json::Value& object, WallTime now);
json::Value ready_of_wanted(const json::Value& object, WallTime now);
json::Value job_status(const json::Value& object, WallTime now);
json::Value job_completions(const json::Value& object, WallTime now);
json::Value job_duration(const json::Value& object, WallTime now);
json::Value cron_job_suspend(const json::Value& object, WallTime now);
json::Value scale_target(const json::Value& object, WallTime now);
json::Value autoscaler_targets(const json::Value& object, WallTime now);

json::Value quota_requests(const json::Value& object, WallTime now);
json::Value quota_limits(const json::Value& object, WallTime now);
json::Value role_reference(const json::Value& object, WallTime now);
json::Value bound_users(const json::Value& object, WallTime now);
json::Value bound_groups(const json::Value& object, WallTime now);
json::Value bound_accounts(const json::Value& object, WallTime now);
json::Value signing_condition(const json::Value& object, WallTime now);
json::Value pod_certificate_state(const json::Value& request, WallTime now);
json::Value served_versions(const json::Value& definition, WallTime now);
json::Value is_established(const json::Value& definition, WallTime now);
json::Value migration_status(const json::Value& migration, WallTime now);
json::Value migrated_resource(const json::Value& migration, WallTime now);
json::Value parameter_kind(const json::Value& object, WallTime now);
json::Value parameters(const json::Value& object, WallTime now);
json::Value missing_level(const json::Value& object, WallTime now);
json::Value ingress_hosts(const json::Value& object, WallTime now);
json::Value ingress_address(const json::Value& object, WallTime now);
json::Value ingress_ports(const json::Value& object, WallTime now);
json::Value ingress_class_name(const json::Value& object, WallTime now);
json::Value ingress_class_parameters(const json::Value& object, WallTime now);
json::Value address_parent(const json::Value& object, WallTime now);
json::Value device_claim_state(const json::Value& object, WallTime now);

// Of PodMetrics.
json::Value used_cpu(const json::Value& object, WallTime now);
json::Value used_memory(const json::Value& object, WallTime now);

}  // namespace tripod::apiserver::printers
