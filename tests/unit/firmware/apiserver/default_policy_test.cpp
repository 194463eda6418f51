// The default roles held against the rules that Kubernetes 1.37 publishes, with the features that
// it has on: none missing, none more. The facts stand here as its sources order them.
//
// Its sources have more roles, which no cluster of that version has unless it asks for alpha and
// beta features: those of storage versions, pod groups and resource pools.

#include "firmware/apiserver/auth/rbac/default_policy.h"

#include <algorithm>
#include <map>
#include <set>

#include "firmware/apiserver/auth/rbac/rules.h"
#include "firmware/kube/object.h"
#include "tests/unit/firmware/apiserver/fixture.h"

namespace tripod::test {
namespace {

using apiserver::rbac::Rule;

// ROLE: VERBS GROUPS RESOURCES [NAMES] | ...   Lists are joined by commas. R: read, W: write, U:
// read, update and patch; "-" is the core group, "url" says that paths follow. E: create, update
// and patch of events in both groups.
constexpr std::string_view facts = R"(
cluster-admin: * * * | * url *
system:discovery: get url /livez,/readyz,/healthz,/version,/version/,/openapi,/openapi/*,/api,/api/*,/apis,/apis/*
system:monitoring: get url /metrics,/metrics/slis,/livez,/readyz,/healthz,/livez/*,/readyz/*,/healthz/*,/flagz,/statusz | get - nodes/metrics
system:basic-user: create authorization.k8s.io selfsubjectaccessreviews,selfsubjectrulesreviews | create authentication.k8s.io selfsubjectreviews
system:public-info-viewer: get url /livez,/readyz,/healthz,/version,/version/
admin:
edit:
view:
system:aggregate-to-admin: create authorization.k8s.io localsubjectaccessreviews | R,W rbac.authorization.k8s.io roles,rolebindings
system:aggregate-to-edit: R - pods/attach,pods/proxy,pods/exec,pods/portforward,secrets,services/proxy | impersonate - serviceaccounts | W - pods,pods/attach,pods/proxy,pods/exec,pods/portforward | create - pods/eviction | W - replicationcontrollers,replicationcontrollers/scale,serviceaccounts,services,services/proxy,persistentvolumeclaims,configmaps,secrets | create - serviceaccounts/token | W -,events.k8s.io events | W apps statefulsets,statefulsets/scale,daemonsets,deployments,deployments/scale,deployments/rollback,replicasets,replicasets/scale | W autoscaling horizontalpodautoscalers | W batch jobs,cronjobs | W extensions daemonsets,deployments,deployments/scale,deployments/rollback,ingresses,replicasets,replicasets/scale,replicationcontrollers/scale,networkpolicies | W policy poddisruptionbudgets | W networking.k8s.io networkpolicies,ingresses | R,W coordination.k8s.io leases | W resource.k8s.io resourceclaims,resourceclaimtemplates
system:aggregate-to-view: R - pods,replicationcontrollers,replicationcontrollers/scale,serviceaccounts,services,services/status,endpoints,persistentvolumeclaims,persistentvolumeclaims/status,configmaps | R - limitranges,resourcequotas,bindings,pods/status,resourcequotas/status,namespaces/status,replicationcontrollers/status,pods/log | R - namespaces | R -,events.k8s.io events | R discovery.k8s.io endpointslices | R apps controllerrevisions,statefulsets,statefulsets/status,statefulsets/scale,daemonsets,daemonsets/status,deployments,deployments/status,deployments/scale,replicasets,replicasets/status,replicasets/scale | R autoscaling horizontalpodautoscalers,horizontalpodautoscalers/status | R batch jobs,cronjobs,cronjobs/status,jobs/status | R extensions daemonsets,daemonsets/status,deployments,deployments/scale,deployments/status,ingresses,ingresses/status,replicasets,replicasets/scale,replicasets/status,replicationcontrollers/scale,networkpolicies | R policy poddisruptionbudgets,poddisruptionbudgets/status | R networking.k8s.io networkpolicies,ingresses,ingresses/status | R resource.k8s.io resourceclaims,resourceclaims/status,resourceclaimtemplates
system:heapster: R - events,pods,nodes,namespaces | R extensions deployments
system:node: create authentication.k8s.io tokenreviews | create authorization.k8s.io subjectaccessreviews,localsubjectaccessreviews | R - services | create,R - nodes | update,patch - nodes/status | update,patch - nodes | E | R - pods | create,delete - pods | update,patch - pods/status | create - pods/eviction | R - secrets,configmaps | get - persistentvolumeclaims,persistentvolumes | get - endpoints | create,R certificates.k8s.io certificatesigningrequests | get,create,update,patch,delete coordination.k8s.io leases | get storage.k8s.io volumeattachments | create - serviceaccounts/token | get,update,patch - persistentvolumeclaims/status | R storage.k8s.io csidrivers | get,create,update,patch,delete storage.k8s.io csinodes | R node.k8s.io runtimeclasses | get resource.k8s.io resourceclaims | deletecollection resource.k8s.io resourceslices | get - serviceaccounts | R certificates.k8s.io clustertrustbundles | create,R certificates.k8s.io podcertificaterequests
system:node-problem-detector: get - nodes | patch - nodes/status | E
system:node-bootstrapper: create,R certificates.k8s.io certificatesigningrequests
system:auth-delegator: create authentication.k8s.io tokenreviews | create authorization.k8s.io subjectaccessreviews
system:kube-aggregator: R - services,endpoints
system:kube-controller-manager: E | create coordination.k8s.io leases | get,update coordination.k8s.io leases kube-controller-manager | create - secrets,serviceaccounts | delete - secrets | get - namespaces,secrets,serviceaccounts,configmaps | update - secrets,serviceaccounts | create authentication.k8s.io tokenreviews | create authorization.k8s.io subjectaccessreviews | list,watch * * | create - serviceaccounts/token
system:kube-dns: list,watch - endpoints,services
system:persistent-volume-provisioner: R,create,delete - persistentvolumes | R,update - persistentvolumeclaims | R storage.k8s.io storageclasses | watch - events | E
system:certificates.k8s.io:certificatesigningrequests:nodeclient: create certificates.k8s.io certificatesigningrequests/nodeclient
system:certificates.k8s.io:certificatesigningrequests:selfnodeclient: create certificates.k8s.io certificatesigningrequests/selfnodeclient
system:volume-scheduler: U - persistentvolumes | R storage.k8s.io storageclasses | U - persistentvolumeclaims
system:certificates.k8s.io:legacy-unknown-approver: approve certificates.k8s.io signers kubernetes.io/legacy-unknown
system:certificates.k8s.io:kubelet-serving-approver: approve certificates.k8s.io signers kubernetes.io/kubelet-serving
system:certificates.k8s.io:kube-apiserver-client-approver: approve certificates.k8s.io signers kubernetes.io/kube-apiserver-client
system:certificates.k8s.io:kube-apiserver-client-kubelet-approver: approve certificates.k8s.io signers kubernetes.io/kube-apiserver-client-kubelet
system:service-account-issuer-discovery: get url /.well-known/openid-configuration,/.well-known/openid-configuration/,/openid/v1/jwks,/openid/v1/jwks/
system:kubelet-api-admin: R - nodes | proxy - nodes | * - nodes/proxy,nodes/metrics,nodes/stats,nodes/log | * - nodes/pods,nodes/healthz,nodes/configz
system:node-proxier: list,watch - services,endpoints | R - nodes | E | list,watch networking.k8s.io servicecidrs | list,watch discovery.k8s.io endpointslices
system:kube-scheduler: E | create coordination.k8s.io leases | R,update coordination.k8s.io leases kube-scheduler | R,W coordination.k8s.io leasecandidates | R - nodes | R,delete - pods | create - pods/binding,bindings | patch,update - pods/status | R - services,replicationcontrollers | R apps,extensions replicasets | R apps statefulsets | R policy poddisruptionbudgets | R - persistentvolumeclaims,persistentvolumes | create authentication.k8s.io tokenreviews | create authorization.k8s.io subjectaccessreviews | R storage.k8s.io csinodes | R storage.k8s.io volumeattachments | R - namespaces | R storage.k8s.io csidrivers | R storage.k8s.io csistoragecapacities | R resource.k8s.io deviceclasses | U resource.k8s.io resourceclaims | U resource.k8s.io resourceclaims/status | update - pods/finalizers | R resource.k8s.io resourceslices | create,delete resource.k8s.io resourceclaims | update,patch resource.k8s.io resourceclaims/binding | R resource.k8s.io devicetaintrules
system:controller:attachdetach-controller: list,watch - persistentvolumes,persistentvolumeclaims | R - nodes | patch,update - nodes/status | list,watch - pods | E | R,create,delete storage.k8s.io volumeattachments | R storage.k8s.io csidrivers | R storage.k8s.io csinodes
system:controller:clusterrole-aggregation-controller: escalate,U rbac.authorization.k8s.io clusterroles
system:controller:cronjob-controller: R,update batch cronjobs | R,create,update,delete,patch batch jobs | update batch cronjobs/status | update batch cronjobs/finalizers | list,watch,delete - pods | E
system:controller:daemon-set-controller: R extensions,apps daemonsets | update extensions,apps daemonsets/status | update extensions,apps daemonsets/finalizers | list,watch - nodes | list,watch,create,delete,patch - pods | create - pods/binding | U,create,delete apps controllerrevisions | E
system:controller:deployment-controller: R,update extensions,apps deployments | update extensions,apps deployments/status | update extensions,apps deployments/finalizers | U,create,delete apps,extensions replicasets | R,update - pods | E
system:controller:disruption-controller: R extensions,apps deployments | R apps,extensions replicasets | R - replicationcontrollers | R policy poddisruptionbudgets | R apps statefulsets | update policy poddisruptionbudgets/status | patch,update - pods/status | get * */scale | E
system:controller:endpoint-controller: R - services,pods | R,create,update,delete - endpoints | create - endpoints/restricted | E
system:controller:endpointslice-controller: R - services,pods,nodes | update - services/finalizers | R,create,update,delete discovery.k8s.io endpointslices | E
system:controller:endpointslicemirroring-controller: R - services,endpoints | update - services/finalizers | update - endpoints/finalizers | R,create,update,delete discovery.k8s.io endpointslices | E
system:controller:expand-controller: U - persistentvolumes | update,patch - persistentvolumeclaims/status | R - persistentvolumeclaims | E
system:controller:ephemeral-volume-controller: R - pods | update - pods/finalizers | R,create - persistentvolumeclaims | E
system:controller:resource-claim-controller: R - pods | update - pods/finalizers | R,create,delete resource.k8s.io resourceclaims | update,patch resource.k8s.io resourceclaims,resourceclaims/status | update,patch - pods/status | E | update,patch resource.k8s.io resourceclaims/binding
system:controller:device-taint-eviction-controller: R,delete - pods | update,patch - pods/status | R resource.k8s.io resourceclaims | R resource.k8s.io resourceslices | R resource.k8s.io deviceclasses | E | R resource.k8s.io devicetaintrules | update,patch resource.k8s.io devicetaintrules/status
system:controller:kube-apiserver-serving-clustertrustbundle-publisher: attest certificates.k8s.io signers kubernetes.io/kube-apiserver-serving | create,delete,list,update,watch certificates.k8s.io clustertrustbundles | E
system:controller:podcertificaterequestcleaner: R,delete certificates.k8s.io podcertificaterequests
system:controller:storage-version-migrator-controller: list,patch * * | get apiextensions.k8s.io customresourcedefinitions | patch apiextensions.k8s.io customresourcedefinitions/status | update storagemigration.k8s.io storageversionmigrations/status
system:cluster-trust-bundle-discovery: R certificates.k8s.io clustertrustbundles
system:controller:generic-garbage-collector: U,delete * * | E
system:controller:horizontal-pod-autoscaler: R autoscaling horizontalpodautoscalers | update autoscaling horizontalpodautoscalers/status | get,update * */scale | list,watch - pods | list,watch metrics.k8s.io pods | R custom.metrics.k8s.io * | R external.metrics.k8s.io * | E
system:controller:job-controller: U batch jobs | update batch jobs/status | update batch jobs/finalizers | list,watch,create,delete,patch - pods | E
system:controller:namespace-controller: R,delete - namespaces | update - namespaces/finalize,namespaces/status | R,delete,deletecollection * *
system:controller:node-controller: U,delete - nodes | patch,update - nodes/status | patch,update - pods/status | R,delete - pods | R coordination.k8s.io leases | E
system:controller:persistent-volume-binder: R,update,create,delete - persistentvolumes | update - persistentvolumes/status | R,update - persistentvolumeclaims | update - persistentvolumeclaims/status | R,create,delete - pods | R storage.k8s.io storageclasses | list,watch - nodes | E | watch - events
system:controller:pod-garbage-collector: list,watch,delete - pods | R - nodes | patch - pods/status
system:controller:replicaset-controller: R,update apps,extensions replicasets | update apps,extensions replicasets/status | update apps,extensions replicasets/finalizers | list,watch,patch,create,delete - pods | E
system:controller:replication-controller: R,update - replicationcontrollers | update - replicationcontrollers/status | update - replicationcontrollers/finalizers | list,watch,patch,create,delete - pods | E
system:controller:resourcequota-controller: list,watch * * | update - resourcequotas/status | E
system:controller:route-controller: list,watch - nodes | patch - nodes/status | E
system:controller:service-account-controller: create - serviceaccounts | E
system:controller:service-controller: R - services | patch,update - services/status | list,watch - nodes | E
system:controller:service-cidrs-controller: U networking.k8s.io servicecidrs | patch,update networking.k8s.io servicecidrs/finalizers | patch,update networking.k8s.io servicecidrs/status | R networking.k8s.io ipaddresses | E
system:controller:statefulset-controller: list,watch - pods | R apps statefulsets | update apps statefulsets/status | update apps statefulsets/finalizers | get,create,delete,update,patch - pods | U,create,delete apps controllerrevisions | R,create - persistentvolumeclaims | update,delete - persistentvolumeclaims | update - pods/finalizers | E
system:controller:ttl-controller: update,patch,list,watch - nodes | E
system:controller:certificate-controller: R,delete certificates.k8s.io certificatesigningrequests | update certificates.k8s.io certificatesigningrequests/status,certificatesigningrequests/approval | approve certificates.k8s.io signers kubernetes.io/kube-apiserver-client-kubelet | sign certificates.k8s.io signers kubernetes.io/legacy-unknown,kubernetes.io/kube-apiserver-client,kubernetes.io/kube-apiserver-client-kubelet,kubernetes.io/kubelet-serving | create authorization.k8s.io subjectaccessreviews | E
system:controller:pvc-protection-controller: R,update - persistentvolumeclaims | update - persistentvolumeclaims/status | R - pods | E
system:controller:pv-protection-controller: R,update - persistentvolumes | E
system:controller:volumeattributesclass-protection-controller: R - persistentvolumeclaims | R - persistentvolumes | R,update storage.k8s.io volumeattributesclasses | E
system:controller:ttl-after-finished-controller: R,delete batch jobs | E
system:controller:root-ca-cert-publisher: create,update - configmaps | E
system:controller:validatingadmissionpolicy-status-controller: R admissionregistration.k8s.io validatingadmissionpolicies | get,patch,update admissionregistration.k8s.io validatingadmissionpolicies/status | E
system:controller:legacy-service-account-token-cleaner: get - configmaps kube-apiserver-legacy-service-account-token-tracking | patch,delete - secrets
system:controller:selinux-warning-controller: E | R - persistentvolumes | R - persistentvolumeclaims | R - pods | R storage.k8s.io csidrivers
kube-system/extension-apiserver-authentication-reader: R - configmaps extension-apiserver-authentication
kube-system/system:controller:bootstrap-signer: R - secrets
kube-system/system:controller:cloud-provider: create,R - configmaps
kube-system/system:controller:token-cleaner: R,delete - secrets | E
kube-system/system::leader-locking-kube-controller-manager: R,create,update coordination.k8s.io leases | R,create,update coordination.k8s.io leasecandidates
kube-system/system::leader-locking-kube-scheduler: R,create,update coordination.k8s.io leases | R,create,update coordination.k8s.io leasecandidates
kube-public/system:controller:bootstrap-signer: R - configmaps | update - configmaps cluster-info | E
)";

// BINDING > ROLE: SUBJECT ...   Those of controllers are all alike.
constexpr std::string_view bindings = R"(
cluster-admin > cluster-admin: Group/system:masters
system:monitoring > system:monitoring: Group/system:monitoring
system:discovery > system:discovery: Group/system:authenticated
system:basic-user > system:basic-user: Group/system:authenticated
system:public-info-viewer > system:public-info-viewer: Group/system:authenticated Group/system:unauthenticated
system:node-proxier > system:node-proxier: User/system:kube-proxy
system:kube-controller-manager > system:kube-controller-manager: User/system:kube-controller-manager
system:kube-dns > system:kube-dns: ServiceAccount/kube-system/kube-dns
system:kube-scheduler > system:kube-scheduler: User/system:kube-scheduler
system:volume-scheduler > system:volume-scheduler: User/system:kube-scheduler
system:node > system:node:
system:cluster-trust-bundle-discovery > system:cluster-trust-bundle-discovery: Group/system:serviceaccounts
system:service-account-issuer-discovery > system:service-account-issuer-discovery: Group/system:serviceaccounts
kube-system/system::extension-apiserver-authentication-reader > extension-apiserver-authentication-reader: User/system:kube-controller-manager User/system:kube-scheduler
kube-system/system::leader-locking-kube-controller-manager > system::leader-locking-kube-controller-manager: User/system:kube-controller-manager ServiceAccount/kube-system/kube-controller-manager ServiceAccount/kube-system/leader-election-controller
kube-system/system::leader-locking-kube-scheduler > system::leader-locking-kube-scheduler: User/system:kube-scheduler ServiceAccount/kube-system/kube-scheduler
kube-system/system:controller:bootstrap-signer > system:controller:bootstrap-signer: ServiceAccount/kube-system/bootstrap-signer
kube-system/system:controller:cloud-provider > system:controller:cloud-provider: ServiceAccount/kube-system/cloud-provider
kube-system/system:controller:token-cleaner > system:controller:token-cleaner: ServiceAccount/kube-system/token-cleaner
kube-public/system:controller:bootstrap-signer > system:controller:bootstrap-signer: ServiceAccount/kube-system/bootstrap-signer
)";

using Texts = std::vector<std::string>;
using Rights = std::set<std::string>;

Texts split(std::string_view text, std::string_view separator) {
  Texts parts;
  while (true) {
    const std::size_t end = std::min(text.find(separator), text.size());
    parts.emplace_back(text.substr(0, end));
    if (end == text.size()) return parts;
    text.remove_prefix(end + separator.size());
  }
}

Texts verbs_of(std::string_view text) {
  Texts verbs;
  for (const std::string& word : split(text, ",")) {
    if (word == "R" || word == "U") verbs.insert(verbs.end(), {"get", "list", "watch"});
    if (word == "U") verbs.insert(verbs.end(), {"patch", "update"});
    if (word == "W")
      verbs.insert(verbs.end(), {"create", "update", "patch", "delete", "deletecollection"});
    if (word.size() > 1 || word == "*") verbs.push_back(word);
  }
  return verbs;
}

/// "get apps/deployments#web", "get /api"
void add(Rights& rights, const Rule& rule) {
  for (const std::string& verb : rule.verbs) {
    for (const std::string& path : rule.paths) rights.insert(verb + " " + path);
    for (const std::string& group : rule.groups) {
      for (const std::string& resource : rule.resources) {
        const std::string right = verb + " " + group + "/" + resource;
        if (rule.names.empty()) rights.insert(right);
        for (const std::string& name : rule.names) rights.insert(right + "#" + name);
      }
    }
  }
}

Rights published(std::string_view line) {
  Rights rights;
  if (line.empty()) return rights;
  for (const std::string& each : split(line, " | ")) {
    if (each == "E") {
      add(rights, {.verbs = {"create", "update", "patch"},
                   .groups = {"", "events.k8s.io"},
                   .resources = {"events"}});
      continue;
    }
    const Texts parts = split(each, " ");
    Rule rule{.verbs = verbs_of(parts.at(0))};
    if (parts.at(1) == "url") {
      rule.paths = split(parts.at(2), ",");
    } else {
      rule.groups = split(parts.at(1), ",");
      for (std::string& group : rule.groups) group = group == "-" ? "" : group;
      rule.resources = split(parts.at(2), ",");
      if (parts.size() > 3) rule.names = split(parts.at(3), ",");
    }
    add(rights, rule);
  }
  return rights;
}

/// By role.
std::map<std::string, Rights> published_rights() {
  std::map<std::string, Rights> rights;
  for (const std::string& line : split(facts, "\n")) {
    if (line.empty()) continue;
    const std::size_t end = line.ends_with(':') ? line.size() - 1 : line.find(": ");
    rights[line.substr(0, end)] =
        published(std::string_view(line).substr(std::min(end + 2, line.size())));
  }
  return rights;
}

bool is_own(std::string_view name) {
  return name.contains("tripod:") || name.contains("kubeadm:");
}

TEST(DefaultPolicy, has_the_published_rules_of_each_role_and_no_other_role) {
  std::map<std::string, Rights> ours;
  for (const json::Value& object : apiserver::rbac::default_policy()) {
    const std::string name = kube::key_of(object);
    if (json::find(object, "roleRef") != nullptr || is_own(name)) continue;
    Rights& rights = ours[name];
    for (const Rule& rule : apiserver::rbac::read_rules(object)) add(rights, rule);
    EXPECT_EQ(kube::label(object, "kubernetes.io/bootstrapping"), "rbac-defaults");
  }
  const auto wanted = published_rights();
  for (const auto& [name, rights] : wanted) {
    ASSERT_TRUE(ours.contains(name)) << name;
    EXPECT_EQ(ours[name], rights) << name;
  }
  EXPECT_EQ(ours.size(), wanted.size());
}

/// "view < view > edit": gathers roles with the label of "view", has the label of "edit" itself.
TEST(DefaultPolicy, roles_gather_one_another_as_published) {
  constexpr std::string_view prefix = "rbac.authorization.k8s.io/aggregate-to-";
  std::set<std::string> found;
  for (const json::Value& object : apiserver::rbac::default_policy()) {
    EXPECT_EQ(kube::annotation(object, apiserver::rbac::autoupdate_annotation), "true");
    std::string text(kube::name_of(object));
    const std::size_t plain = text.size();
    if (const auto* selectors =
            json::get_array(object, "aggregationRule", "clusterRoleSelectors")) {
      for (const auto& [key, value] : *json::get_object(selectors->front(), "matchLabels"))
        text += std::format(" < {}", std::string_view(key).substr(prefix.size()));
    }
    for (const auto& [key, value] : *json::get_object(object, "metadata", "labels")) {
      if (std::string_view(key).starts_with(prefix))
        text += std::format(" > {}", std::string_view(key).substr(prefix.size()));
    }
    if (text.size() > plain) found.insert(text);
  }
  EXPECT_EQ(found, (std::set<std::string>{
                       "admin < admin", "edit < edit > admin", "view < view > edit",
                       "system:aggregate-to-admin > admin", "system:aggregate-to-edit > edit",
                       "system:aggregate-to-view > view", "tripod:metrics-reader > view"}));
}

std::string subject_text(const json::Value& subject) {
  std::string text(json::get_string(subject, "kind"));
  if (text == "ServiceAccount") text += "/" + std::string(json::get_string(subject, "namespace"));
  return text + "/" + std::string(json::get_string(subject, "name"));
}

TEST(DefaultPolicy, has_the_published_bindings_and_no_other) {
  std::set<std::string> wanted;
  for (const std::string& line : split(bindings, "\n")) {
    if (!line.empty()) wanted.insert(line);
  }
  for (const std::string& line : split(facts, "\n")) {
    constexpr std::string_view prefix = "system:controller:";
    if (!line.starts_with(prefix)) continue;
    const std::string name = line.substr(0, line.find(": "));
    wanted.insert(name + " > " + name + ": ServiceAccount/kube-system/" +
                  name.substr(prefix.size()));
  }
  std::set<std::string> found;
  for (const json::Value& object : apiserver::rbac::default_policy()) {
    if (json::find(object, "roleRef") == nullptr || is_own(kube::key_of(object))) continue;
    std::string text = kube::key_of(object) + " > " +
                       std::string(json::get_string(object, "roleRef", "name")) + ":";
    if (const json::Array* subjects = json::get_array(object, "subjects")) {
      for (const json::Value& subject : *subjects) text += " " + subject_text(subject);
    }
    found.insert(text);
  }
  EXPECT_EQ(found, wanted);
}

TEST_F(ApiServerTest, a_new_cluster_has_the_default_policy_and_nothing_else) {
  std::map<std::string, json::Value> there;
  for (std::string_view plural : {"clusterroles", "clusterrolebindings", "roles", "rolebindings"}) {
    const Answer list = get(std::format("/apis/rbac.authorization.k8s.io/v1/{}", plural));
    for (const json::Value& item : *json::get_array(list.body, "items"))
      there[std::format("{} {}", json::find(item, "roleRef") != nullptr, kube::key_of(item))] =
          item;
  }
  const std::vector<json::Value> wanted = apiserver::rbac::default_policy();
  EXPECT_EQ(there.size(), wanted.size());
  for (const json::Value& object : wanted) {
    const std::string name =
        std::format("{} {}", json::find(object, "roleRef") != nullptr, kube::key_of(object));
    ASSERT_TRUE(there.contains(name)) << name;
    const bool gathers = json::find(object, "aggregationRule") != nullptr;
    for (std::string_view part : {"aggregationRule", "roleRef", "subjects", "rules"}) {
      if (gathers && part == "rules") continue;
      EXPECT_TRUE(json::equal_semantic(json::find(object, part), json::find(there.at(name), part)))
          << name << " " << part;
    }
  }
  // What the three for people contain in the end.
  auto rights = published_rights();
  Rights sum = published("R metrics.k8s.io nodes,pods");  // as a metrics server adds
  for (std::string_view role : {"view", "edit", "admin"}) {
    sum.merge(rights.at(std::format("system:aggregate-to-{}", role)));
    Rights gathered;
    for (const Rule& rule : apiserver::rbac::read_rules(there.at(std::format("false {}", role))))
      add(gathered, rule);
    EXPECT_EQ(gathered, sum) << role;
  }
}

}  // namespace
}  // namespace tripod::test
