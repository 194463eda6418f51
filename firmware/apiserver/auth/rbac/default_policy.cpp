#include "firmware/apiserver/auth/rbac/default_policy.h"

#include <algorithm>
#include <format>

#include "firmware/apiserver/auth/rbac/rules.h"
#include "firmware/kube/object.h"
#include "platform/base/check.h"

namespace tripod::apiserver::rbac {

namespace {

constexpr std::string_view of_kubernetes = R"(
role cluster-admin
*; *; *
*; url; *
role system:discovery
get; url; /api /api/* /apis /apis/* /healthz /livez /openapi /openapi/* /readyz /version /version/
role system:monitoring
get; url; /flagz /healthz /healthz/* /livez /livez/* /metrics /metrics/slis /readyz /readyz/* /statusz
get; core; nodes/metrics
role system:basic-user
create; authorization.k8s.io; selfsubjectaccessreviews selfsubjectrulesreviews
create; authentication.k8s.io; selfsubjectreviews
role system:public-info-viewer
get; url; /healthz /livez /readyz /version /version/
role admin from:admin
role edit from:edit to:admin
role view from:view to:edit
role system:aggregate-to-admin to:admin
create; authorization.k8s.io; localsubjectaccessreviews
read write; rbac.authorization.k8s.io; rolebindings roles
role system:aggregate-to-edit to:edit
read; core; pods/attach pods/exec pods/portforward pods/proxy secrets services/proxy
impersonate; core; serviceaccounts
write; core; pods pods/attach pods/exec pods/portforward pods/proxy
create; core; pods/eviction
write; core; configmaps persistentvolumeclaims replicationcontrollers replicationcontrollers/scale secrets serviceaccounts services services/proxy
create; core; serviceaccounts/token
write; core events.k8s.io; events
write; apps; daemonsets deployments deployments/rollback deployments/scale replicasets replicasets/scale statefulsets statefulsets/scale
write; autoscaling; horizontalpodautoscalers
write; batch; cronjobs jobs
write; extensions; daemonsets deployments deployments/rollback deployments/scale ingresses networkpolicies replicasets replicasets/scale replicationcontrollers/scale
write; policy; poddisruptionbudgets
write; networking.k8s.io; ingresses networkpolicies
read write; coordination.k8s.io; leases
write; resource.k8s.io; resourceclaims resourceclaimtemplates
role system:aggregate-to-view to:view
read; core; configmaps endpoints persistentvolumeclaims persistentvolumeclaims/status pods replicationcontrollers replicationcontrollers/scale serviceaccounts services services/status
read; core; bindings limitranges namespaces/status pods/log pods/status replicationcontrollers/status resourcequotas resourcequotas/status
read; core; namespaces
read; core events.k8s.io; events
read; discovery.k8s.io; endpointslices
read; apps; controllerrevisions daemonsets daemonsets/status deployments deployments/scale deployments/status replicasets replicasets/scale replicasets/status statefulsets statefulsets/scale statefulsets/status
read; autoscaling; horizontalpodautoscalers horizontalpodautoscalers/status
read; batch; cronjobs cronjobs/status jobs jobs/status
read; extensions; daemonsets daemonsets/status deployments deployments/scale deployments/status ingresses ingresses/status networkpolicies replicasets replicasets/scale replicasets/status replicationcontrollers/scale
read; policy; poddisruptionbudgets poddisruptionbudgets/status
read; networking.k8s.io; ingresses ingresses/status networkpolicies
read; resource.k8s.io; resourceclaims resourceclaims/status resourceclaimtemplates
role system:heapster
read; core; events namespaces nodes pods
read; extensions; deployments
role system:node
create; authentication.k8s.io; tokenreviews
create; authorization.k8s.io; localsubjectaccessreviews subjectaccessreviews
read; core; services
create read; core; nodes
patch update; core; nodes/status
patch update; core; nodes
create patch update; core events.k8s.io; events
read; core; pods
create delete; core; pods
patch update; core; pods/status
create; core; pods/eviction
read; core; configmaps secrets
get; core; persistentvolumeclaims persistentvolumes
get; core; endpoints
create read; certificates.k8s.io; certificatesigningrequests
create delete get patch update; coordination.k8s.io; leases
get; storage.k8s.io; volumeattachments
create; core; serviceaccounts/token
get patch update; core; persistentvolumeclaims/status
read; storage.k8s.io; csidrivers
create delete get patch update; storage.k8s.io; csinodes
read; node.k8s.io; runtimeclasses
get; resource.k8s.io; resourceclaims
deletecollection; resource.k8s.io; resourceslices
read; certificates.k8s.io; clustertrustbundles
get; core; serviceaccounts
create read; certificates.k8s.io; podcertificaterequests
role system:node-problem-detector
get; core; nodes
patch; core; nodes/status
create patch update; core events.k8s.io; events
role system:node-bootstrapper
create read; certificates.k8s.io; certificatesigningrequests
role system:auth-delegator
create; authentication.k8s.io; tokenreviews
create; authorization.k8s.io; subjectaccessreviews
role system:kube-aggregator
read; core; endpoints services
role system:kube-controller-manager
create patch update; core events.k8s.io; events
create; coordination.k8s.io; leases
get update; coordination.k8s.io; leases; kube-controller-manager
create; core; secrets serviceaccounts
delete; core; secrets
get; core; configmaps namespaces secrets serviceaccounts
update; core; secrets serviceaccounts
create; authentication.k8s.io; tokenreviews
create; authorization.k8s.io; subjectaccessreviews
list watch; *; *
create; core; serviceaccounts/token
role system:kube-dns
list watch; core; endpoints services
role system:persistent-volume-provisioner
create delete read; core; persistentvolumes
read update; core; persistentvolumeclaims
read; storage.k8s.io; storageclasses
watch; core; events
create patch update; core events.k8s.io; events
role system:certificates.k8s.io:certificatesigningrequests:nodeclient
create; certificates.k8s.io; certificatesigningrequests/nodeclient
role system:certificates.k8s.io:certificatesigningrequests:selfnodeclient
create; certificates.k8s.io; certificatesigningrequests/selfnodeclient
role system:volume-scheduler
patch read update; core; persistentvolumes
read; storage.k8s.io; storageclasses
patch read update; core; persistentvolumeclaims
role system:certificates.k8s.io:legacy-unknown-approver
approve; certificates.k8s.io; signers; kubernetes.io/legacy-unknown
role system:certificates.k8s.io:kubelet-serving-approver
approve; certificates.k8s.io; signers; kubernetes.io/kubelet-serving
role system:certificates.k8s.io:kube-apiserver-client-approver
approve; certificates.k8s.io; signers; kubernetes.io/kube-apiserver-client
role system:certificates.k8s.io:kube-apiserver-client-kubelet-approver
approve; certificates.k8s.io; signers; kubernetes.io/kube-apiserver-client-kubelet
role system:service-account-issuer-discovery
get; url; /.well-known/openid-configuration /.well-known/openid-configuration/ /openid/v1/jwks /openid/v1/jwks/
role system:kubelet-api-admin
read; core; nodes
proxy; core; nodes
*; core; nodes/log nodes/metrics nodes/proxy nodes/stats
*; core; nodes/configz nodes/healthz nodes/pods
role system:node-proxier
list watch; core; endpoints services
read; core; nodes
create patch update; core events.k8s.io; events
list watch; networking.k8s.io; servicecidrs
list watch; discovery.k8s.io; endpointslices
role system:kube-scheduler
create patch update; core events.k8s.io; events
create; coordination.k8s.io; leases
read update; coordination.k8s.io; leases; kube-scheduler
read write; coordination.k8s.io; leasecandidates
read; core; nodes
delete read; core; pods
create; core; bindings pods/binding
patch update; core; pods/status
read; core; replicationcontrollers services
read; apps extensions; replicasets
read; apps; statefulsets
read; policy; poddisruptionbudgets
read; core; persistentvolumeclaims persistentvolumes
create; authentication.k8s.io; tokenreviews
create; authorization.k8s.io; subjectaccessreviews
read; storage.k8s.io; csinodes
read; storage.k8s.io; volumeattachments
read; core; namespaces
read; storage.k8s.io; csidrivers
read; storage.k8s.io; csistoragecapacities
read; resource.k8s.io; deviceclasses
patch read update; resource.k8s.io; resourceclaims
patch read update; resource.k8s.io; resourceclaims/status
update; core; pods/finalizers
read; resource.k8s.io; resourceslices
create delete; resource.k8s.io; resourceclaims
patch update; resource.k8s.io; resourceclaims/binding
read; resource.k8s.io; devicetaintrules
role system:cluster-trust-bundle-discovery
read; certificates.k8s.io; clustertrustbundles
bind system:cluster-trust-bundle-discovery system:cluster-trust-bundle-discovery group:system:serviceaccounts
bind cluster-admin cluster-admin group:system:masters
bind system:monitoring system:monitoring group:system:monitoring
bind system:discovery system:discovery group:system:authenticated
bind system:basic-user system:basic-user group:system:authenticated
bind system:public-info-viewer system:public-info-viewer group:system:authenticated group:system:unauthenticated
bind system:node-proxier system:node-proxier user:system:kube-proxy
bind system:kube-controller-manager system:kube-controller-manager user:system:kube-controller-manager
bind system:kube-dns system:kube-dns account:kube-system:kube-dns
bind system:kube-scheduler system:kube-scheduler user:system:kube-scheduler
bind system:volume-scheduler system:volume-scheduler user:system:kube-scheduler
bind system:node system:node
bind system:service-account-issuer-discovery system:service-account-issuer-discovery group:system:serviceaccounts
controller attachdetach-controller
list watch; core; persistentvolumeclaims persistentvolumes
read; core; nodes
patch update; core; nodes/status
list watch; core; pods
create patch update; core events.k8s.io; events
create delete read; storage.k8s.io; volumeattachments
read; storage.k8s.io; csidrivers
read; storage.k8s.io; csinodes
controller clusterrole-aggregation-controller
escalate patch read update; rbac.authorization.k8s.io; clusterroles
controller cronjob-controller
read update; batch; cronjobs
create delete patch read update; batch; jobs
update; batch; cronjobs/status
update; batch; cronjobs/finalizers
delete list watch; core; pods
create patch update; core events.k8s.io; events
controller daemon-set-controller
read; apps extensions; daemonsets
update; apps extensions; daemonsets/status
update; apps extensions; daemonsets/finalizers
list watch; core; nodes
create delete list patch watch; core; pods
create; core; pods/binding
create delete patch read update; apps; controllerrevisions
create patch update; core events.k8s.io; events
controller deployment-controller
read update; apps extensions; deployments
update; apps extensions; deployments/status
update; apps extensions; deployments/finalizers
create delete patch read update; apps extensions; replicasets
read update; core; pods
create patch update; core events.k8s.io; events
controller disruption-controller
read; apps extensions; deployments
read; apps extensions; replicasets
read; core; replicationcontrollers
read; policy; poddisruptionbudgets
read; apps; statefulsets
update; policy; poddisruptionbudgets/status
patch update; core; pods/status
get; *; */scale
create patch update; core events.k8s.io; events
controller endpoint-controller
read; core; pods services
create delete read update; core; endpoints
create; core; endpoints/restricted
create patch update; core events.k8s.io; events
controller endpointslice-controller
read; core; nodes pods services
update; core; services/finalizers
create delete read update; discovery.k8s.io; endpointslices
create patch update; core events.k8s.io; events
controller endpointslicemirroring-controller
read; core; endpoints services
update; core; services/finalizers
update; core; endpoints/finalizers
create delete read update; discovery.k8s.io; endpointslices
create patch update; core events.k8s.io; events
controller expand-controller
patch read update; core; persistentvolumes
patch update; core; persistentvolumeclaims/status
read; core; persistentvolumeclaims
create patch update; core events.k8s.io; events
controller ephemeral-volume-controller
read; core; pods
update; core; pods/finalizers
create read; core; persistentvolumeclaims
create patch update; core events.k8s.io; events
controller resource-claim-controller
read; core; pods
update; core; pods/finalizers
create delete read; resource.k8s.io; resourceclaims
patch update; resource.k8s.io; resourceclaims resourceclaims/status
patch update; core; pods/status
create patch update; core events.k8s.io; events
patch update; resource.k8s.io; resourceclaims/binding
controller device-taint-eviction-controller
delete read; core; pods
patch update; core; pods/status
read; resource.k8s.io; resourceclaims
read; resource.k8s.io; resourceslices
read; resource.k8s.io; deviceclasses
create patch update; core events.k8s.io; events
patch update; resource.k8s.io; devicetaintrules/status
read; resource.k8s.io; devicetaintrules
controller generic-garbage-collector
delete patch read update; *; *
create patch update; core events.k8s.io; events
controller horizontal-pod-autoscaler
read; autoscaling; horizontalpodautoscalers
update; autoscaling; horizontalpodautoscalers/status
get update; *; */scale
list watch; core; pods
list watch; metrics.k8s.io; pods
read; custom.metrics.k8s.io; *
read; external.metrics.k8s.io; *
create patch update; core events.k8s.io; events
controller job-controller
patch read update; batch; jobs
update; batch; jobs/status
update; batch; jobs/finalizers
create delete list patch watch; core; pods
create patch update; core events.k8s.io; events
controller namespace-controller
delete read; core; namespaces
update; core; namespaces/finalize namespaces/status
delete deletecollection read; *; *
controller node-controller
delete patch read update; core; nodes
patch update; core; nodes/status
patch update; core; pods/status
delete read; core; pods
read; coordination.k8s.io; leases
create patch update; core events.k8s.io; events
controller persistent-volume-binder
create delete read update; core; persistentvolumes
update; core; persistentvolumes/status
read update; core; persistentvolumeclaims
update; core; persistentvolumeclaims/status
create delete read; core; pods
read; storage.k8s.io; storageclasses
list watch; core; nodes
create patch update; core events.k8s.io; events
watch; core; events
controller pod-garbage-collector
delete list watch; core; pods
read; core; nodes
patch; core; pods/status
controller replicaset-controller
read update; apps extensions; replicasets
update; apps extensions; replicasets/status
update; apps extensions; replicasets/finalizers
create delete list patch watch; core; pods
create patch update; core events.k8s.io; events
controller replication-controller
read update; core; replicationcontrollers
update; core; replicationcontrollers/status
update; core; replicationcontrollers/finalizers
create delete list patch watch; core; pods
create patch update; core events.k8s.io; events
controller resourcequota-controller
list watch; *; *
update; core; resourcequotas/status
create patch update; core events.k8s.io; events
controller route-controller
list watch; core; nodes
patch; core; nodes/status
create patch update; core events.k8s.io; events
controller service-account-controller
create; core; serviceaccounts
create patch update; core events.k8s.io; events
controller service-controller
read; core; services
patch update; core; services/status
list watch; core; nodes
create patch update; core events.k8s.io; events
controller service-cidrs-controller
patch read update; networking.k8s.io; servicecidrs
patch update; networking.k8s.io; servicecidrs/finalizers
patch update; networking.k8s.io; servicecidrs/status
read; networking.k8s.io; ipaddresses
create patch update; core events.k8s.io; events
controller statefulset-controller
list watch; core; pods
read; apps; statefulsets
update; apps; statefulsets/status
update; apps; statefulsets/finalizers
create delete get patch update; core; pods
create delete patch read update; apps; controllerrevisions
create read; core; persistentvolumeclaims
delete update; core; persistentvolumeclaims
update; core; pods/finalizers
create patch update; core events.k8s.io; events
controller ttl-controller
list patch update watch; core; nodes
create patch update; core events.k8s.io; events
controller certificate-controller
delete read; certificates.k8s.io; certificatesigningrequests
update; certificates.k8s.io; certificatesigningrequests/approval certificatesigningrequests/status
approve; certificates.k8s.io; signers; kubernetes.io/kube-apiserver-client-kubelet
sign; certificates.k8s.io; signers; kubernetes.io/kube-apiserver-client kubernetes.io/kube-apiserver-client-kubelet kubernetes.io/kubelet-serving kubernetes.io/legacy-unknown
create; authorization.k8s.io; subjectaccessreviews
create patch update; core events.k8s.io; events
controller podcertificaterequestcleaner
delete read; certificates.k8s.io; podcertificaterequests
controller kube-apiserver-serving-clustertrustbundle-publisher
attest; certificates.k8s.io; signers; kubernetes.io/kube-apiserver-serving
create delete list update watch; certificates.k8s.io; clustertrustbundles
create patch update; core events.k8s.io; events
controller storage-version-migrator-controller
list patch; *; *
get; apiextensions.k8s.io; customresourcedefinitions
patch; apiextensions.k8s.io; customresourcedefinitions/status
update; storagemigration.k8s.io; storageversionmigrations/status
controller pvc-protection-controller
read update; core; persistentvolumeclaims
update; core; persistentvolumeclaims/status
read; core; pods
create patch update; core events.k8s.io; events
controller pv-protection-controller
read update; core; persistentvolumes
create patch update; core events.k8s.io; events
controller volumeattributesclass-protection-controller
read; core; persistentvolumeclaims
read; core; persistentvolumes
read update; storage.k8s.io; volumeattributesclasses
create patch update; core events.k8s.io; events
controller ttl-after-finished-controller
delete read; batch; jobs
create patch update; core events.k8s.io; events
controller root-ca-cert-publisher
create update; core; configmaps
create patch update; core events.k8s.io; events
controller validatingadmissionpolicy-status-controller
read; admissionregistration.k8s.io; validatingadmissionpolicies
get patch update; admissionregistration.k8s.io; validatingadmissionpolicies/status
create patch update; core events.k8s.io; events
controller legacy-service-account-token-cleaner
get; core; configmaps; kube-apiserver-legacy-service-account-token-tracking
delete patch; core; secrets
controller selinux-warning-controller
create patch update; core events.k8s.io; events
read; core; persistentvolumes
read; core; persistentvolumeclaims
read; core; pods
read; storage.k8s.io; csidrivers
role kube-system/extension-apiserver-authentication-reader
read; core; configmaps; extension-apiserver-authentication
role kube-system/system:controller:bootstrap-signer
read; core; secrets
role kube-system/system:controller:cloud-provider
create read; core; configmaps
role kube-system/system:controller:token-cleaner
delete read; core; secrets
create patch update; core events.k8s.io; events
role kube-system/system::leader-locking-kube-controller-manager
create read update; coordination.k8s.io; leases
create read update; coordination.k8s.io; leasecandidates
role kube-system/system::leader-locking-kube-scheduler
create read update; coordination.k8s.io; leases
create read update; coordination.k8s.io; leasecandidates
role kube-public/system:controller:bootstrap-signer
read; core; configmaps
update; core; configmaps; cluster-info
create patch update; core events.k8s.io; events
bind kube-system/system::extension-apiserver-authentication-reader extension-apiserver-authentication-reader user:system:kube-controller-manager user:system:kube-scheduler
bind kube-system/system::leader-locking-kube-controller-manager system::leader-locking-kube-controller-manager user:system:kube-controller-manager account:kube-system:kube-controller-manager account:kube-system:leader-election-controller
bind kube-system/system::leader-locking-kube-scheduler system::leader-locking-kube-scheduler user:system:kube-scheduler account:kube-system:kube-scheduler
bind kube-system/system:controller:bootstrap-signer system:controller:bootstrap-signer account:kube-system:bootstrap-signer
bind kube-system/system:controller:cloud-provider system:controller:cloud-provider account:kube-system:cloud-provider
bind kube-system/system:controller:token-cleaner system:controller:token-cleaner account:kube-system:token-cleaner
bind kube-public/system:controller:bootstrap-signer system:controller:bootstrap-signer account:kube-system:bootstrap-signer
)";

// What kubeadm makes for its nodes; and tripod's own parts. All controllers work under one name, so
// that it has the rights of all. Either of the two elected may be told to lock an Endpoints object.
constexpr std::string_view of_tripod = R"(
role tripod:boards
*; url; /tripod/v1/*
bind tripod:boards tripod:boards group:system:boards group:system:bootstrappers
role tripod:workers
get post; url; /tripod/v1/workers/*
bind tripod:workers tripod:workers group:system:nodes
role tripod:controllers
read patch update delete deletecollection; *; *
create; core; configmaps endpoints endpoints/restricted events namespaces persistentvolumeclaims persistentvolumes pods pods/binding pods/eviction secrets serviceaccounts serviceaccounts/token services
create; apiextensions.k8s.io; customresourcedefinitions
create; apps; controllerrevisions replicasets
create; authentication.k8s.io authorization.k8s.io; subjectaccessreviews tokenreviews
create; batch; jobs
create; certificates.k8s.io; clustertrustbundles
attest; certificates.k8s.io; signers; kubernetes.io/kube-apiserver-serving
create; coordination.k8s.io; leases
create; discovery.k8s.io; endpointslices
create; events.k8s.io; events
create; networking.k8s.io; ipaddresses
create; resource.k8s.io; resourceclaims
create; storage.k8s.io; csidrivers storageclasses volumeattachments
create; apps networking.k8s.io rbac.authorization.k8s.io; clusterrolebindings clusterroles daemonsets ingressclasses; traefik
approve sign; certificates.k8s.io; signers
bind tripod:controllers tripod:controllers user:system:kube-controller-manager
role tripod:node-network
list watch; core; namespaces nodes pods services
list watch; discovery.k8s.io; endpointslices
list watch; networking.k8s.io; networkpolicies servicecidrs
list watch; core; configmaps; tripod-local-names
bind tripod:node-network tripod:node-network group:tripod:node-network
role tripod:metrics-reader to:view
read; metrics.k8s.io; nodes pods
role kube-system/tripod:leader-locking
create get update; core; endpoints
delete unsafe-delete-ignore-read-errors; core coordination.k8s.io; endpoints leases
bind kube-system/tripod:leader-locking tripod:leader-locking user:system:kube-controller-manager user:system:kube-scheduler
role kube-system/tripod:local-certificates
create; networking.k8s.io; ingresses
bind kube-system/tripod:local-certificates tripod:local-certificates user:system:kube-controller-manager
role kubeadm:get-nodes
get; core; nodes
bind kubeadm:get-nodes kubeadm:get-nodes group:system:bootstrappers:kubeadm:default-node-token
bind kubeadm:kubelet-bootstrap system:node-bootstrapper group:system:bootstrappers:kubeadm:default-node-token
bind kubeadm:node-autoapprove-bootstrap system:certificates.k8s.io:certificatesigningrequests:nodeclient group:system:bootstrappers:kubeadm:default-node-token
bind kubeadm:node-autoapprove-certificate-rotation system:certificates.k8s.io:certificatesigningrequests:selfnodeclient group:system:nodes
role kube-system/kubeadm:kubelet-config
get; core; configmaps; kubelet-config
bind kube-system/kubeadm:kubelet-config kubeadm:kubelet-config group:system:nodes group:system:bootstrappers:kubeadm:default-node-token
role kube-system/kubeadm:nodes-kubeadm-config
get; core; configmaps; kubeadm-config
bind kube-system/kubeadm:nodes-kubeadm-config kubeadm:nodes-kubeadm-config group:system:nodes group:system:bootstrappers:kubeadm:default-node-token
role kube-public/kubeadm:bootstrap-signer-clusterinfo
get; core; configmaps; cluster-info
bind kube-public/kubeadm:bootstrap-signer-clusterinfo kubeadm:bootstrap-signer-clusterinfo user:system:anonymous
)";

constexpr std::string_view group = "rbac.authorization.k8s.io";
constexpr std::string_view aggregation_prefix = "rbac.authorization.k8s.io/aggregate-to-";
constexpr std::string_view controller_prefix = "system:controller:";

/// The text before `separator`, which is removed with it.
std::string_view take(std::string_view& text, char separator) {
  const std::size_t end = std::min(text.find(separator), text.size());
  const std::string_view taken = text.substr(0, end);
  text.remove_prefix(std::min(end + 1, text.size()));
  while (text.starts_with(' ')) text.remove_prefix(1);
  return taken;
}

/// Sorted, as Kubernetes has them.
std::vector<std::string> words(std::string_view text) {
  std::vector<std::string> out;
  while (!text.empty()) {
    std::string_view word = take(text, ' ');
    if (word == "read") {
      out.insert(out.end(), {"get", "list", "watch"});
    } else if (word == "write") {
      out.insert(out.end(), {"create", "delete", "deletecollection", "patch", "update"});
    } else {
      out.emplace_back(word == "core" ? std::string_view() : word);
    }
  }
  std::ranges::sort(out);
  return out;
}

Rule read_rule(std::string_view line) {
  Rule rule{.verbs = words(take(line, ';'))};
  const std::string_view groups = take(line, ';');
  if (groups == "url") {
    rule.paths = words(line);
    return rule;
  }
  rule.groups = words(groups);
  rule.resources = words(take(line, ';'));
  rule.names = words(line);
  return rule;
}

json::Value make(std::string_view kind, std::string_view place) {
  const std::size_t slash = place.find('/');
  const bool namespaced = slash != std::string_view::npos;
  json::Value object =
      kube::make_object({group, "v1", namespaced ? kind : std::format("Cluster{}", kind)},
                        namespaced ? place.substr(0, slash) : std::string_view(),
                        namespaced ? place.substr(slash + 1) : place);
  kube::set_label(object, "kubernetes.io/bootstrapping", "rbac-defaults");
  kube::set_annotation(object, autoupdate_annotation, "true");
  return object;
}

void read_labels(json::Value& role, std::string_view line) {
  while (!line.empty()) {
    const std::string_view word = take(line, ' ');
    const std::string_view key = word.substr(word.find(':') + 1);
    const std::string label = std::format("{}{}", aggregation_prefix, key);
    if (word.starts_with("to:")) {
      kube::set_label(role, label, "true");
      continue;
    }
    const json::Object selector{{"matchLabels", json::Object{{label, "true"}}}};
    json::set(role, {"aggregationRule", "clusterRoleSelectors"}, json::Array{selector});
  }
}

json::Value read_subject(std::string_view word) {
  const std::string_view kind = take(word, ':');
  if (kind == "account") {
    const std::string_view name_space = take(word, ':');
    return json::Object{{"kind", "ServiceAccount"}, {"name", word}, {"namespace", name_space}};
  }
  return json::Object{
      {"apiGroup", group}, {"kind", kind == "user" ? "User" : "Group"}, {"name", word}};
}

json::Value read_binding(std::string_view line) {
  const std::string_view place = take(line, ' ');
  json::Value binding = make("RoleBinding", place);
  const std::string_view role = take(line, ' ');
  const char* kind = place.contains('/') ? "Role" : "ClusterRole";
  json::set(binding, {"roleRef"},
            json::Object{{"apiGroup", group}, {"kind", kind}, {"name", role}});
  json::Array subjects;
  while (!line.empty()) subjects.push_back(read_subject(take(line, ' ')));
  if (!subjects.empty()) json::set(binding, {"subjects"}, std::move(subjects));
  return binding;
}

}  // namespace

std::vector<json::Value> read_policy(std::string_view table) {
  std::vector<json::Value> roles;
  std::vector<json::Value> bindings;
  Rules rules;
  const auto end_role = [&] {
    if (!rules.empty()) json::set(roles.back(), {"rules"}, write_rules(rules));
    rules.clear();
  };
  while (!table.empty()) {
    std::string_view line = take(table, '\n');
    if (line.empty()) continue;
    if (line.contains(';')) {
      rules.push_back(read_rule(line));
      continue;
    }
    const std::string_view what = take(line, ' ');
    if (what == "bind") {
      bindings.push_back(read_binding(line));
      continue;
    }
    end_role();
    if (what == "controller") {
      const std::string name = std::format("{}{}", controller_prefix, line);
      roles.push_back(make("Role", name));
      bindings.push_back(
          read_binding(std::format("{} {} account:kube-system:{}", name, name, line)));
      continue;
    }
    CHECK(what == "role", "a line of the policy");
    roles.push_back(make("Role", take(line, ' ')));
    read_labels(roles.back(), line);
  }
  end_role();
  std::ranges::move(bindings, std::back_inserter(roles));
  return roles;
}

std::vector<json::Value> default_policy() {
  std::vector<json::Value> all = read_policy(of_kubernetes);
  std::ranges::move(read_policy(of_tripod), std::back_inserter(all));
  return all;
}

}  // namespace tripod::apiserver::rbac
