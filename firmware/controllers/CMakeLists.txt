tripod_library(controllers COLD
  SOURCES
    addresses/address_pool.cpp addresses/dns_service.cpp addresses/load_balancers.cpp addresses/service_ranges.cpp
    addresses/metallb.cpp ingress/traefik.cpp ingress/traefik_adapter.cpp
    ingress/local_names.cpp
    admission/policy_types.cpp
    autoscaling/autoscaler.cpp autoscaling/behavior.cpp autoscaling/metrics.cpp autoscaling/replicas.cpp
    credentials/bootstrap_tokens.cpp credentials/certificates.cpp credentials/legacy_tokens.cpp
    credentials/pod_certificate_cleaner.cpp credentials/service_account.cpp credentials/trust_bundle_publisher.cpp
    devices/device_taints.cpp devices/resource_claims.cpp devices/taint_rules.cpp
    endpoints/endpoints.cpp endpoints/mirroring.cpp endpoints/ports.cpp endpoints/zone_hints.cpp
    garbage/garbage_collector.cpp garbage/namespace.cpp garbage/pod_gc.cpp
    limits/disruption_budget.cpp limits/resource_quota.cpp manager.cpp migration/decisions.cpp migration/migrator.cpp
    nodes/failover.cpp nodes/fenced_nodes.cpp nodes/node_health.cpp
    nodes/cache_ttl.cpp nodes/node_lifecycle.cpp nodes/pod_ranges.cpp nodes/zones.cpp
    ingress/certificates/controller.cpp ingress/certificates/host_certificate.cpp ingress/certificates/plan.cpp
    ownership/adoption.cpp ownership/names.cpp queue_keys.cpp shell/controller.cpp shell/decision.cpp
    shell/discovery.cpp shell/hub.cpp shell/numbers.cpp shell/pod_memory.cpp
    storage/attachments.cpp storage/binding.cpp storage/local_volumes.cpp storage/protection.cpp storage/volumes.cpp
    storage/replicated_class.cpp storage/shared_claims.cpp storage/rancher_claims.cpp
    workloads/daemon_set/daemon_set.cpp workloads/daemon_set/rolling.cpp
    workloads/deployment/deployment.cpp workloads/deployment/plan.cpp workloads/deployment/revision.cpp
    workloads/deployment/rolling.cpp workloads/deployment/status.cpp
    workloads/jobs/counting.cpp workloads/jobs/cron_job.cpp workloads/jobs/ending.cpp workloads/jobs/indexes.cpp
    workloads/jobs/job.cpp workloads/jobs/managing.cpp
    workloads/pod_ranking.cpp workloads/pods.cpp workloads/replica_set.cpp workloads/revisions.cpp
    workloads/stateful_set/claims.cpp workloads/stateful_set/stateful_set.cpp
  DEPS tripod_election tripod_kube_client tripod_kube tripod_async tripod_json tripod_pki tripod_yaml tripod_base)
# Apart from its callers: tests/functional/faulty_board has the linker wrap a function of it.
set_source_files_properties(shell/decision.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

file(READ ${CMAKE_SOURCE_DIR}/config/ingress/traefik.yaml traefik_manifest)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/config/ingress/traefik.yaml)
configure_file(ingress/traefik_manifest.h.in
  ${CMAKE_BINARY_DIR}/generated/firmware/controllers/ingress/traefik_manifest.h @ONLY)
set_source_files_properties(ingress/traefik.cpp PROPERTIES
  INCLUDE_DIRECTORIES ${CMAKE_BINARY_DIR}/generated SKIP_UNITY_BUILD_INCLUSION ON)
