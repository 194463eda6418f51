# Pure: from objects of the API to routes and rules.
tripod_library(network_rules COLD
  SOURCES filter/dns_rules.cpp filter/rule_budget.cpp filter/ruleset.cpp node_rules.cpp pods/addresses.cpp
          policies/api_access.cpp
          policies/policy_rules.cpp routes/routing.cpp services/frontends.cpp services/service_rules.cpp tables.cpp
  DEPS tripod_kube_client tripod_kube tripod_json tripod_os tripod_base)

tripod_library(network COLD
  SOURCES node_network.cpp peers.cpp pods/cni.cpp policies/policy_sources.cpp saved_view.cpp
          services/health_checks.cpp
  DEPS tripod_network_dns tripod_network_load_balancer tripod_network_rules tripod_async tripod_http)
# Apart from its callers: tests/functional/faulty_board has the linker wrap a function of it.
set_source_files_properties(routes/routing.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
