tripod_test(apiserver_test LABEL unit
  SOURCES access_test.cpp admission_test.cpp aggregation_test.cpp apply_test.cpp can_i_test.cpp evictions_test.cpp
          default_policy_test.cpp discovery_test.cpp documents_test.cpp
          service_tokens_test.cpp
          caches_test.cpp catalog_test.cpp cluster_documents_test.cpp forms_test.cpp heavy_writes_test.cpp
          impersonation_test.cpp kinds_test.cpp memory_etcd.cpp
          audit_test.cpp corrupt_values_test.cpp custom_kinds_test.cpp encryption_test.cpp fairness_test.cpp
          carry_test.cpp doors_test.cpp gates_test.cpp links_test.cpp
          newer_fields_test.cpp node_access_test.cpp
          objects_test.cpp outside_test.cpp
          paths_test.cpp tokens_test.cpp
          pods_test.cpp packed_runs_test.cpp policies_test.cpp
          renewal_policy_test.cpp request_info_test.cpp router_test.cpp
          semantics_test.cpp
          services_test.cpp
          turns_test.cpp
          usage_test.cpp
          watch_test.cpp
          webhooks_test.cpp conversions_test.cpp websockets_test.cpp
  DEPS tripod_apiserver tripod_http)
# Parameters in the headers of its neighbours would shadow its constant.
set_source_files_properties(outside_test.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
