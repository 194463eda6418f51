#pragma once
// Which kind of object a call is about: everything that a path of the API is made of, and nothing
// about fields.
//
// A Resource borrows its strings: constants of this header live forever, discovered ones as long as
// their Discovery.

#include <string>
#include <string_view>

namespace tripod::kube {

struct Resource {
  std::string_view group;  // "" is the core group
  std::string_view version;
  std::string_view plural;
  std::string_view kind;
  bool namespaced = true;

  /// "v1", "apps/v1".
  std::string api_version() const;
  /// "pods", "deployments.apps".
  std::string group_resource() const;
  friend bool operator==(const Resource&, const Resource&) = default;
};

/// "/apis/apps/v1/namespaces/default/deployments/web/scale"; empty parts are left out.
/// Percent-encodes names.
std::string path_of(const Resource& resource, std::string_view namespace_name,
                    std::string_view name, std::string_view subresource);

/// The path at which the server describes a group, "apps", or a version of it, "apps/v1". The
/// core group is "". Without a version, that is the list of all groups.
std::string discovery_path(std::string_view group, std::string_view version = {});

namespace resources {
inline constexpr Resource namespaces{"", "v1", "namespaces", "Namespace", false};
inline constexpr Resource nodes{"", "v1", "nodes", "Node", false};
inline constexpr Resource pods{"", "v1", "pods", "Pod"};
inline constexpr Resource services{"", "v1", "services", "Service"};
inline constexpr Resource endpoints{"", "v1", "endpoints", "Endpoints"};
inline constexpr Resource config_maps{"", "v1", "configmaps", "ConfigMap"};
inline constexpr Resource secrets{"", "v1", "secrets", "Secret"};
inline constexpr Resource events{"", "v1", "events", "Event"};
inline constexpr Resource service_accounts{"", "v1", "serviceaccounts", "ServiceAccount"};
inline constexpr Resource replication_controllers{"", "v1", "replicationcontrollers",
                                                  "ReplicationController"};
inline constexpr Resource deployments{"apps", "v1", "deployments", "Deployment"};
inline constexpr Resource replica_sets{"apps", "v1", "replicasets", "ReplicaSet"};
inline constexpr Resource daemon_sets{"apps", "v1", "daemonsets", "DaemonSet"};
inline constexpr Resource stateful_sets{"apps", "v1", "statefulsets", "StatefulSet"};
inline constexpr Resource controller_revisions{"apps", "v1", "controllerrevisions",
                                               "ControllerRevision"};
inline constexpr Resource jobs{"batch", "v1", "jobs", "Job"};
inline constexpr Resource cron_jobs{"batch", "v1", "cronjobs", "CronJob"};
inline constexpr Resource claims{"", "v1", "persistentvolumeclaims", "PersistentVolumeClaim"};
inline constexpr Resource volumes{"", "v1", "persistentvolumes", "PersistentVolume", false};
inline constexpr Resource resource_quotas{"", "v1", "resourcequotas", "ResourceQuota"};
inline constexpr Resource storage_classes{"storage.k8s.io", "v1", "storageclasses", "StorageClass",
                                          false};
inline constexpr Resource disruption_budgets{"policy", "v1", "poddisruptionbudgets",
                                             "PodDisruptionBudget"};
inline constexpr Resource cluster_roles{"rbac.authorization.k8s.io", "v1", "clusterroles",
                                        "ClusterRole", false};
inline constexpr Resource signing_requests{
    "certificates.k8s.io", "v1", "certificatesigningrequests", "CertificateSigningRequest", false};
inline constexpr Resource autoscalers{"autoscaling", "v2", "horizontalpodautoscalers",
                                      "HorizontalPodAutoscaler"};
inline constexpr Resource leases{"coordination.k8s.io", "v1", "leases", "Lease"};
inline constexpr Resource endpoint_slices{"discovery.k8s.io", "v1", "endpointslices",
                                          "EndpointSlice"};
inline constexpr Resource ingresses{"networking.k8s.io", "v1", "ingresses", "Ingress"};
inline constexpr Resource ingress_classes{"networking.k8s.io", "v1", "ingressclasses",
                                          "IngressClass", false};
inline constexpr Resource service_cidrs{"networking.k8s.io", "v1", "servicecidrs", "ServiceCIDR",
                                        false};
inline constexpr Resource definitions{"apiextensions.k8s.io", "v1", "customresourcedefinitions",
                                      "CustomResourceDefinition", false};
inline constexpr Resource api_services{"apiregistration.k8s.io", "v1", "apiservices", "APIService",
                                       false};
}  // namespace resources

}  // namespace tripod::kube
