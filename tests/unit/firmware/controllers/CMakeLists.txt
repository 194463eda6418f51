tripod_test(controllers_test LABEL unit
  SOURCES addresses/load_balancers_test.cpp addresses/service_ranges_test.cpp admission/policy_types_test.cpp
          autoscaling/autoscaler_test.cpp bounded_work_test.cpp credentials/bootstrap_tokens_test.cpp
          credentials/certificates_test.cpp credentials/legacy_tokens_test.cpp devices/resource_claims_test.cpp
          endpoints/endpoints_test.cpp
          garbage/garbage_test.cpp garbage/pod_gc_test.cpp hostile_test.cpp
          limits/disruption_budget_test.cpp limits/resource_quota_test.cpp
          migration/migrator_test.cpp nodes/failover_test.cpp
          ingress/traefik_test.cpp nodes/fenced_nodes_test.cpp
          nodes/node_test.cpp nodes/pod_ranges_test.cpp storage/attachments_test.cpp storage/local_volumes_test.cpp
          storage/volumes_test.cpp workloads/daemon_set/daemon_set_test.cpp
          workloads/deployment/deployment_test.cpp workloads/jobs/cron_job_test.cpp workloads/jobs/indexes_test.cpp
          workloads/jobs/job_test.cpp workloads/pods_test.cpp workloads/replica_set_test.cpp
          workloads/stateful_set/stateful_set_test.cpp
  DEPS tripod_controllers tripod_scheduler tripod_test_support)
tripod_test(local_certificates_test LABEL unit
  SOURCES ingress/certificates_test.cpp
  DEPS tripod_controllers tripod_test_support)
