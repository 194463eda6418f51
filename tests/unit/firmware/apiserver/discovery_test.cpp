// What `kubectl api-resources` and `api-versions` list, held against a kube-apiserver 1.37 with its
// defaults; and what a metrics server adds.

#include <algorithm>
#include <set>

#include "platform/base/text.h"
#include "tests/unit/firmware/apiserver/fixture.h"

namespace tripod::test {
namespace {

/// Version, name, kind, whether it lies in a namespace (n) or in none (c), verbs, short names,
/// categories. Verbs: * are all eight, = are get, patch and update.
constexpr std::string_view facts =
    R"(v1 bindings Binding n create
v1 componentstatuses ComponentStatus c get,list cs
v1 configmaps ConfigMap n * cm
v1 endpoints Endpoints n * ep
v1 events Event n * ev
v1 limitranges LimitRange n * limits
v1 namespaces Namespace c create,delete,get,list,patch,update,watch ns
v1 namespaces/finalize Namespace c update
v1 namespaces/status Namespace c =
v1 nodes Node c * no
v1 nodes/proxy NodeProxyOptions c create,delete,get,patch,update
v1 nodes/status Node c =
v1 persistentvolumeclaims PersistentVolumeClaim n * pvc
v1 persistentvolumeclaims/status PersistentVolumeClaim n =
v1 persistentvolumes PersistentVolume c * pv
v1 persistentvolumes/status PersistentVolume c =
v1 pods Pod n * po all
v1 pods/attach PodAttachOptions n create,get
v1 pods/binding Binding n create
v1 pods/ephemeralcontainers Pod n =
v1 pods/eviction policy/v1/Eviction n create
v1 pods/exec PodExecOptions n create,get
v1 pods/log Pod n get
v1 pods/portforward PodPortForwardOptions n create,get
v1 pods/proxy PodProxyOptions n create,delete,get,patch,update
v1 pods/resize Pod n =
v1 pods/status Pod n =
v1 podtemplates PodTemplate n *
v1 replicationcontrollers ReplicationController n * rc all
v1 replicationcontrollers/scale autoscaling/v1/Scale n =
v1 replicationcontrollers/status ReplicationController n =
v1 resourcequotas ResourceQuota n * quota
v1 resourcequotas/status ResourceQuota n =
v1 secrets Secret n *
v1 serviceaccounts ServiceAccount n * sa
v1 serviceaccounts/token authentication.k8s.io/v1/TokenRequest n create
v1 services Service n * svc all
v1 services/proxy ServiceProxyOptions n create,delete,get,patch,update
v1 services/status Service n =
admissionregistration.k8s.io/v1 mutatingadmissionpolicies MutatingAdmissionPolicy c * - api-extensions
admissionregistration.k8s.io/v1 mutatingadmissionpolicybindings MutatingAdmissionPolicyBinding c * - api-extensions
admissionregistration.k8s.io/v1 mutatingwebhookconfigurations MutatingWebhookConfiguration c * - api-extensions
admissionregistration.k8s.io/v1 validatingadmissionpolicies ValidatingAdmissionPolicy c * - api-extensions
admissionregistration.k8s.io/v1 validatingadmissionpolicies/status ValidatingAdmissionPolicy c =
admissionregistration.k8s.io/v1 validatingadmissionpolicybindings ValidatingAdmissionPolicyBinding c * - api-extensions
admissionregistration.k8s.io/v1 validatingwebhookconfigurations ValidatingWebhookConfiguration c * - api-extensions
apiextensions.k8s.io/v1 customresourcedefinitions CustomResourceDefinition c * crd,crds api-extensions
apiextensions.k8s.io/v1 customresourcedefinitions/status CustomResourceDefinition c =
apiregistration.k8s.io/v1 apiservices APIService c * - api-extensions
apiregistration.k8s.io/v1 apiservices/status APIService c =
apps/v1 controllerrevisions ControllerRevision n *
apps/v1 daemonsets DaemonSet n * ds all
apps/v1 daemonsets/status DaemonSet n =
apps/v1 deployments Deployment n * deploy all
apps/v1 deployments/scale autoscaling/v1/Scale n =
apps/v1 deployments/status Deployment n =
apps/v1 replicasets ReplicaSet n * rs all
apps/v1 replicasets/scale autoscaling/v1/Scale n =
apps/v1 replicasets/status ReplicaSet n =
apps/v1 statefulsets StatefulSet n * sts all
apps/v1 statefulsets/scale autoscaling/v1/Scale n =
apps/v1 statefulsets/status StatefulSet n =
authentication.k8s.io/v1 selfsubjectreviews SelfSubjectReview c create
authentication.k8s.io/v1 tokenreviews TokenReview c create
authorization.k8s.io/v1 localsubjectaccessreviews LocalSubjectAccessReview n create
authorization.k8s.io/v1 selfsubjectaccessreviews SelfSubjectAccessReview c create
authorization.k8s.io/v1 selfsubjectrulesreviews SelfSubjectRulesReview c create
authorization.k8s.io/v1 subjectaccessreviews SubjectAccessReview c create
autoscaling/v1 horizontalpodautoscalers HorizontalPodAutoscaler n * hpa all
autoscaling/v1 horizontalpodautoscalers/status HorizontalPodAutoscaler n =
autoscaling/v2 horizontalpodautoscalers HorizontalPodAutoscaler n * hpa all
autoscaling/v2 horizontalpodautoscalers/status HorizontalPodAutoscaler n =
batch/v1 cronjobs CronJob n * cj all
batch/v1 cronjobs/status CronJob n =
batch/v1 jobs Job n * - all
batch/v1 jobs/status Job n =
certificates.k8s.io/v1 certificatesigningrequests CertificateSigningRequest c * csr
certificates.k8s.io/v1 certificatesigningrequests/approval CertificateSigningRequest c =
certificates.k8s.io/v1 certificatesigningrequests/status CertificateSigningRequest c =
certificates.k8s.io/v1 clustertrustbundles ClusterTrustBundle c *
certificates.k8s.io/v1 podcertificaterequests PodCertificateRequest n *
certificates.k8s.io/v1 podcertificaterequests/status PodCertificateRequest n =
coordination.k8s.io/v1 leases Lease n *
discovery.k8s.io/v1 endpointslices EndpointSlice n *
events.k8s.io/v1 events Event n * ev
flowcontrol.apiserver.k8s.io/v1 flowschemas FlowSchema c *
flowcontrol.apiserver.k8s.io/v1 flowschemas/status FlowSchema c =
flowcontrol.apiserver.k8s.io/v1 prioritylevelconfigurations PriorityLevelConfiguration c *
flowcontrol.apiserver.k8s.io/v1 prioritylevelconfigurations/status PriorityLevelConfiguration c =
metrics.k8s.io/v1 nodes NodeMetrics c get,list
metrics.k8s.io/v1 pods PodMetrics n get,list
metrics.k8s.io/v1beta1 nodes NodeMetrics c get,list
metrics.k8s.io/v1beta1 pods PodMetrics n get,list
networking.k8s.io/v1 ingressclasses IngressClass c *
networking.k8s.io/v1 ingresses Ingress n * ing
networking.k8s.io/v1 ingresses/status Ingress n =
networking.k8s.io/v1 ipaddresses IPAddress c * ip
networking.k8s.io/v1 networkpolicies NetworkPolicy n * netpol
networking.k8s.io/v1 servicecidrs ServiceCIDR c *
networking.k8s.io/v1 servicecidrs/status ServiceCIDR c =
node.k8s.io/v1 runtimeclasses RuntimeClass c *
policy/v1 poddisruptionbudgets PodDisruptionBudget n * pdb
policy/v1 poddisruptionbudgets/status PodDisruptionBudget n =
rbac.authorization.k8s.io/v1 clusterrolebindings ClusterRoleBinding c *
rbac.authorization.k8s.io/v1 clusterroles ClusterRole c *
rbac.authorization.k8s.io/v1 rolebindings RoleBinding n *
rbac.authorization.k8s.io/v1 roles Role n *
resource.k8s.io/v1 deviceclasses DeviceClass c *
resource.k8s.io/v1 devicetaintrules DeviceTaintRule c *
resource.k8s.io/v1 devicetaintrules/status DeviceTaintRule c =
resource.k8s.io/v1 resourceclaims ResourceClaim n *
resource.k8s.io/v1 resourceclaims/status ResourceClaim n =
resource.k8s.io/v1 resourceclaimtemplates ResourceClaimTemplate n *
resource.k8s.io/v1 resourceslices ResourceSlice c *
scheduling.k8s.io/v1 priorityclasses PriorityClass c * pc
storage.k8s.io/v1 csidrivers CSIDriver c *
storage.k8s.io/v1 csinodes CSINode c *
storage.k8s.io/v1 csistoragecapacities CSIStorageCapacity n *
storage.k8s.io/v1 storageclasses StorageClass c * sc
storage.k8s.io/v1 volumeattachments VolumeAttachment c *
storage.k8s.io/v1 volumeattachments/status VolumeAttachment c =
storage.k8s.io/v1 volumeattributesclasses VolumeAttributesClass c * vac
storagemigration.k8s.io/v1 storageversionmigrations StorageVersionMigration c *
storagemigration.k8s.io/v1 storageversionmigrations/status StorageVersionMigration c =)";

using Lines = std::set<std::string, std::less<>>;

std::string joined(const json::Array* texts) {
  std::vector<std::string_view> all;
  if (!texts) return {};
  for (const json::Value& text : *texts) all.push_back(json::as_string(text));
  return join(all, ",");
}

/// One of both forms of discovery, in which the same things have other names.
struct Entry {
  std::string name;
  std::string singular;
  std::string kind;
  bool namespaced;
  const json::Value& rest;
};

void add(Lines& lines, std::string_view version, const Entry& entry) {
  std::string verbs = joined(json::get_array(entry.rest, "verbs"));
  if (verbs == "create,delete,deletecollection,get,list,patch,update,watch") verbs = "*";
  if (verbs == "get,patch,update") verbs = "=";
  std::string line = std::format("{} {} {} {} {}", version, entry.name, entry.kind,
                                 entry.namespaced ? "n" : "c", verbs);
  const std::string short_names = joined(json::get_array(entry.rest, "shortNames"));
  const std::string categories = joined(json::get_array(entry.rest, "categories"));
  if (!short_names.empty()) line += " " + short_names;
  if (!categories.empty()) line += (short_names.empty() ? " - " : " ") + categories;
  if (entry.name.contains('/')) {
    EXPECT_EQ(entry.singular, "") << line;
  } else {
    EXPECT_EQ(entry.singular, lower(entry.kind)) << line;
  }
  lines.insert(std::move(line));
}

/// "policy/v1/Eviction", and of the version where it stands alone: "Pod".
std::string kind_in(std::string_view version, const json::Value& kind) {
  const std::string_view group = json::get_string(kind, "group");
  const std::string_view own = json::get_string(kind, "version");
  const std::string full = group.empty() ? std::string(own) : std::format("{}/{}", group, own);
  const std::string_view name = json::get_string(kind, "kind");
  return full.empty() || full == version ? std::string(name) : std::format("{}/{}", full, name);
}

Lines expected() {
  Lines lines;
  for (std::string_view line : split(facts, '\n')) lines.emplace(line);
  return lines;
}

class Discovered : public ApiServerTest {
 protected:
  std::vector<std::string> versions() {
    std::vector<std::string> found{"v1"};
    const Answer groups = get("/apis");
    for (const json::Value& group : *json::get_array(groups.body, "groups")) {
      for (const json::Value& version : *json::get_array(group, "versions"))
        found.emplace_back(json::get_string(version, "groupVersion"));
    }
    return found;
  }

  void add_aggregated(Lines& lines, std::string_view path) {
    const Answer all =
        send({.path = std::string(path),
              .accept = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"});
    for (const json::Value& group : *json::get_array(all.body, "items")) {
      const std::string_view name = json::get_string(group, "metadata", "name");
      for (const json::Value& version : *json::get_array(group, "versions")) {
        const std::string_view number = json::get_string(version, "version");
        const std::string full =
            name.empty() ? std::string(number) : std::format("{}/{}", name, number);
        for (const json::Value& resource : *json::get_array(version, "resources"))
          add_resource(lines, full, resource);
      }
    }
  }

 private:
  static void add_resource(Lines& lines, std::string_view version, const json::Value& resource) {
    const std::string name(json::get_string(resource, "resource"));
    const bool namespaced = json::get_string(resource, "scope") == "Namespaced";
    add(lines, version,
        {name, std::string(json::get_string(resource, "singularResource")),
         kind_in(version, *json::find(resource, "responseKind")), namespaced, resource});
    const json::Array* below = json::get_array(resource, "subresources");
    if (!below) return;
    for (const json::Value& one : *below) {
      add(lines, version,
          {std::format("{}/{}", name, json::get_string(one, "subresource")), "",
           kind_in(version, *json::find(one, "responseKind")), namespaced, one});
    }
  }
};

TEST_F(Discovered, lists_what_kubernetes_lists) {
  Lines lines;
  for (const std::string& version : versions()) {
    const Answer list = get((version == "v1" ? "/api/" : "/apis/") + version);
    ASSERT_EQ(list.code, 200) << version;
    for (const json::Value& resource : *json::get_array(list.body, "resources")) {
      add(lines, version,
          {std::string(json::get_string(resource, "name")),
           std::string(json::get_string(resource, "singularName")), kind_in(version, resource),
           json::get_bool(resource, "namespaced"), resource});
    }
  }
  EXPECT_EQ(lines, expected());
}

TEST_F(Discovered, lists_the_same_in_one_answer) {
  Lines lines;
  add_aggregated(lines, "/api");
  add_aggregated(lines, "/apis");
  EXPECT_EQ(lines, expected());
}

}  // namespace
}  // namespace tripod::test
