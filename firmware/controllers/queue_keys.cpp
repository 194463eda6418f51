#include "firmware/controllers/queue_keys.h"

#include <array>

#include "firmware/controllers/addresses/service_ranges.h"
#include "firmware/controllers/credentials/pod_certificate_cleaner.h"
#include "firmware/controllers/devices/resource_claims.h"
#include "firmware/controllers/devices/taint_rules.h"
#include "firmware/controllers/storage/protection.h"
#include "firmware/kube/client/quarantine.h"

namespace tripod::controllers {
namespace {

namespace resources = kube::resources;

constexpr kube::Resource admission_policies{"admissionregistration.k8s.io", "v1",
                                            "validatingadmissionpolicies",
                                            "ValidatingAdmissionPolicy", false};

/// Keys of `controller` that are `prefix` and the key of an object of `resource`.
struct KeyFormat {
  std::string_view controller;
  std::string_view prefix;
  kube::Resource resource;
};

// The first match counts. A key with a namespace matches only namespaced resources, and vice versa.
constexpr auto key_formats = std::to_array<KeyFormat>({
    {"replicaset", "", resources::replica_sets},
    {"replicationmanager", "", resources::replication_controllers},
    {"deployment", "", resources::deployments},
    {"shared_claims", "", resources::deployments},
    {"daemonset", "", resources::daemon_sets},
    {"statefulset", "", resources::stateful_sets},
    {"job", "pods/", resources::pods},
    {"job", "", resources::jobs},
    {"cronjob", "", resources::cron_jobs},
    {"endpoint", "", resources::services},
    {"endpoint_slice_mirroring", "", resources::endpoints},
    {"dns_service", "", resources::services},
    {"traefik", "", resources::daemon_sets},
    {"local_names", "", resources::config_maps},
    {"service", "", resources::services},
    {"service_cidr", "range/", service_cidrs},
    {"service_cidr", "", ip_addresses},
    {"resource_claim", "pod/", resources::pods},
    {"resource_claim", "claim/", resource_claims},
    {"device_taint_eviction", "", resource_claims},
    {"device_taint_eviction", "", device_taint_rules},
    {"podcertificaterequestcleaner", "", pod_certificate_requests},
    {"disruption", "", resources::disruption_budgets},
    {"resource_quota", "", resources::resource_quotas},
    {"horizontalpodautoscaler", "", resources::autoscalers},
    {"volumes", "claim/", resources::claims},
    {"volumes", "volume/", resources::volumes},
    {"volumes", "pod/", resources::pods},
    {"volumes", "attributes/", attributes_classes},
    {"attachdetach", "", resources::nodes},
    {"local_volumes", "", resources::claims},
    {"local_volumes", "", resources::storage_classes},
    {"validatingadmissionpolicy-status", "", admission_policies},
    {"certificate", "", resources::signing_requests},
    {"namespace", "", resources::namespaces},
    {"serviceaccount", "", resources::namespaces},
    {"noexec_taint_pod", "", resources::pods},
    {"noexec_taint_pod", "", resources::nodes},
    {"fenced_nodes", "", resources::nodes},
    {"replicated_class", "", resources::claims},
    {"replicated_class", "", resources::storage_classes},
    {"ttlcontroller", "", resources::nodes},
    {"node_ipam", "", resources::nodes},
});

}  // namespace

kube::Work object_of_key(Hub& hub, std::string_view controller, std::string_view key) {
  for (const KeyFormat& format : key_formats) {
    if (format.controller != controller || !key.starts_with(format.prefix)) continue;
    const std::string_view rest = key.substr(format.prefix.size());
    if (rest.contains('/') == format.resource.namespaced)
      return kube::Work::on({}, format.resource, rest);
  }
  // The garbage collector's keys are "deployments.apps|default/web".
  if (const std::size_t bar = key.find('|'); bar != std::string_view::npos) {
    if (const kube::Informer* informer = hub.find_informer(key.substr(0, bar)))
      return kube::Work::on({}, informer->resource(), key.substr(bar + 1));
  }
  return {.name = key};
}

}  // namespace tripod::controllers
