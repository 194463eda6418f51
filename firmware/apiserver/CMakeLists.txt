tripod_library(admission COLD
  SOURCES
    admission/plugins/events.cpp admission/plugins/local_names.cpp admission/plugins/traefik_rule.cpp
    admission/plugins/certificates.cpp admission/plugins/limits.cpp admission/plugins/namespace.cpp
    admission/plugins/node_references.cpp
    admission/plugins/node_restriction.cpp admission/plugins/pods.cpp admission/plugins/quota.cpp
    admission/plugins/definitions.cpp admission/plugins/devices.cpp admission/plugins/resize.cpp
    admission/plugins/device_status.cpp admission/plugins/service_account.cpp admission/plugins/storage.cpp
    admission/pod_security/checks.cpp admission/pod_security/plugin.cpp
    admission/rule.cpp
    admission/policies/access_checks.cpp
    admission/policies/evaluator.cpp admission/policies/expressions.cpp admission/policies/match.cpp
    admission/policies/mutations.cpp admission/policies/plugin.cpp
    admission/webhooks/forms.cpp admission/webhooks/hook.cpp admission/webhooks/hooks.cpp
    admission/webhooks/review.cpp
    webhooks/ca_bundle.cpp webhooks/client.cpp webhooks/conversions.cpp webhooks/places.cpp webhooks/review.cpp
  DEPS tripod_kube tripod_https tripod_http tripod_async tripod_os tripod_base tripod_json tripod_pki)
# The commit that last changed the program's sources, for /version; "" without a history.
execute_process(COMMAND git log -1 --format=%H -- CMakeLists.txt firmware platform toolchains
  WORKING_DIRECTORY ${CMAKE_SOURCE_DIR} OUTPUT_VARIABLE commit OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
execute_process(COMMAND git rev-parse --path-format=absolute --git-path logs/HEAD
  WORKING_DIRECTORY ${CMAKE_SOURCE_DIR} OUTPUT_VARIABLE history OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
if(history AND EXISTS ${history})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${history})
endif()
file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/commit.cpp CONTENT [[
#include "firmware/apiserver/version.h"
namespace tripod::apiserver {
const std::string_view git_commit = "@commit@";
}
]] @ONLY)

tripod_library(apiserver
  SELDOM
    admission/options admission/service_addresses aggregation/ audit/ auth/outside/
    auth/rbac/default_policy auth/rbac/escalation auth/rbac/lost
    auth/rbac/observers auth/rbac/reconcile auth/tokens/bootstrap auth/tokens/issuer auth/tokens/key_ring
    auth/tokens/legacy auth/tokens/requests auth/tokens/static auth/tokens/tokens
    bootstrap cluster_documents custom/ default_roles discovery/ doors/ fairness/defaults health identity_lease
    kinds/api_service kinds/autoscaler kinds/certificate kinds/definition kinds/namespace kinds/reviews kinds/secret
    kinds/common kinds/config_map
    kinds/service kinds/storage kinds/workloads printers/ resources/components resources/encryption resources/eviction
    resources/messages
    resources/rewrite resources/subresources usage/ version watch_cache/direct_watch
  SOURCES
    admission/admission.cpp admission/known.cpp admission/options.cpp admission/service_addresses.cpp
    admission/service_families.cpp
    auth/access.cpp auth/authorizer.cpp request/identity.cpp auth/node_authorizer.cpp
    auth/rbac/default_policy.cpp auth/rbac/escalation.cpp auth/rbac/grants.cpp auth/rbac/lost_roles.cpp
    auth/rbac/observers.cpp auth/rbac/reconcile.cpp auth/rbac/rules.cpp auth/sources.cpp
    auth/tokens/accounts.cpp auth/tokens/bootstrap_tokens.cpp auth/tokens/claims.cpp
    auth/tokens/issuer.cpp auth/tokens/key_ring.cpp auth/tokens/legacy_secrets.cpp
    auth/tokens/requests.cpp auth/tokens/static_tokens.cpp auth/tokens/tokens.cpp default_roles.cpp
    auth/outside/id_token.cpp auth/outside/oidc.cpp auth/outside/reviews.cpp auth/outside/webhook.cpp
    auth/impersonation.cpp auth/node_graph.cpp auth/node_pods.cpp auth/rules.cpp
    bootstrap.cpp identity_lease.cpp
    custom/approval.cpp custom/definitions.cpp custom/kind.cpp custom/names.cpp
    aggregation/aggregator.cpp aggregation/claim.cpp
    discovery/discovery.cpp discovery/neighbours.cpp
    doors/admit.cpp doors/carry.cpp doors/doors.cpp doors/links.cpp doors/pod_network.cpp doors/target.cpp
    doors/translate.cpp doors/tunnel.cpp
    audit/budget.cpp audit/log.cpp audit/policy.cpp audit/witness.cpp
    fairness/defaults.cpp fairness/fairness.cpp fairness/levels.cpp fairness/schemas.cpp
    answer/encoding.cpp health.cpp heavy_writes.cpp cluster_documents.cpp
    kinds/api_service.cpp kinds/autoscaler.cpp kinds/certificate.cpp kinds/definition.cpp kinds/event.cpp
    kinds/common.cpp kinds/config_map.cpp kinds/namespace.cpp kinds/pod.cpp kinds/reviews.cpp
    kinds/rows.cpp kinds/secret.cpp kinds/service.cpp kinds/storage.cpp kinds/workloads.cpp
    answer/negotiate.cpp
    printers/cells.cpp printers/cluster.cpp printers/format.cpp printers/jobs.cpp
    printers/network.cpp printers/pod.cpp printers/render.cpp printers/rights.cpp printers/storage.cpp
    printers/workloads.cpp
    catalog/catalog.cpp catalog/codec.cpp catalog/encryption.cpp catalog/etcd_errors.cpp
    registry/lifecycle.cpp registry/list_options.cpp
    catalog/resource.cpp registry/alarm_exemption.cpp registry/store.cpp
    answer/packed_runs.cpp answer/reply.cpp request/request_info.cpp request/turns.cpp
    request/websockets.cpp request_metrics.cpp
    resources/apply.cpp resources/bodies.cpp resources/call.cpp resources/components.cpp
    resources/converted_selection.cpp resources/decide.cpp resources/dispatch.cpp resources/encryption_routes.cpp
    resources/eviction.cpp resources/lists.cpp resources/messages.cpp resources/ownership.cpp resources/rewrite.cpp
    resources/leases/renewal.cpp resources/leases/renewal_policy.cpp resources/router.cpp
    resources/storage_budget.cpp resources/subresources.cpp resources/watches.cpp resources/writes.cpp
    resources/version_skew.cpp usage/meter.cpp usage/reading.cpp usage/usage.cpp
    server.cpp version.cpp ${CMAKE_CURRENT_BINARY_DIR}/commit.cpp
    watch_cache/cache.cpp watch_cache/caches.cpp watch_cache/direct_watch.cpp watch_cache/documents.cpp
    watch_cache/event.cpp watch_cache/feed.cpp
    watch_cache/label_index.cpp watch_cache/object.cpp watch_cache/recent_events.cpp watch_cache/watcher.cpp
    watch_cache/watchers.cpp
  DEPS tripod_admission tripod_kube_dns
    tripod_kube tripod_http tripod_https tripod_tls tripod_pki tripod_spdy tripod_websocket
       tripod_async tripod_os tripod_base tripod_json tripod_yaml)
