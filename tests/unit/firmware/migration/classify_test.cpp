#include <gtest/gtest.h>

#include "firmware/apiserver/auth/rbac/default_policy.h"
#include "firmware/migration/dependencies.h"
#include "platform/base/text.h"
#include "tests/unit/firmware/migration/old_cluster.h"

namespace tripod::migration {
namespace {

using Texts = std::vector<std::string>;

std::string of_addon(const std::string& name) {
  return "annotations: {objectset.rio.cattle.io/owner-gvk: 'k3s.cattle.io/v1, Kind=Addon', "
         "objectset.rio.cattle.io/owner-name: " +
         name + "}";
}

TEST(Dependencies, ids_and_names_are_unique) {
  for (const Dependency& row : dependencies()) {
    EXPECT_EQ(&dependency(row.id), &row);
    EXPECT_EQ(std::ranges::count(dependencies(), row.name, &Dependency::name), 1) << row.name;
  }
}

TEST(Dependencies, patterns_match_whole_names) {
  EXPECT_TRUE(matches_any("x a*b*c", "abbc"));
  EXPECT_FALSE(matches_any("ab*ba", "aba"));
  EXPECT_FALSE(matches_any("", ""));
  EXPECT_EQ(recognize(&Dependency::images, "mirror:5000/kubereboot/kured"), &dependency("kured"));
  EXPECT_EQ(recognize(&Dependency::images, "me/not-kured"), nullptr);
  EXPECT_EQ(recognize(&Dependency::host_paths, "/dev/ttyUSB0"), &dependency("system-paths"));
  EXPECT_EQ(recognize(&Dependency::host_paths, "/development"), nullptr);
}

TEST(Classify, the_users_objects_in_kube_system_stay) {
  OldCluster old{apiserver::rbac::default_policy()};
  for (const char* name :
       {"Node pi", "Namespace kube-system", "Secret kube-system/pi.node-password.k3s",
        "ServiceAccount kube-system/job-controller", "Addon.k3s.cattle.io kube-system/mine",
        "ServiceAccount kube-system/sealed-secrets-controller", "Secret kube-system/sealed-key",
        "ClusterRole.rbac.authorization.k8s.io system:mine", "Node.example.org custom"})
    old.add(name);
  old.add("RuntimeClass.node.k8s.io wasm", "", of_addon("runtimes"));
  old.add("ConfigMap kube-system/from-folder", "", of_addon("rolebindings"));
  old.add("ClusterRole.rbac.authorization.k8s.io copy-of-view", "",
          "labels: {kubernetes.io/bootstrapping: rbac-defaults}");
  EXPECT_EQ(old.kept(), (Texts{"sealed-secrets-controller", "sealed-key", "system:mine", "custom",
                               "from-folder", "copy-of-view"}));
}

TEST(Classify, the_bundled_traefik_goes_without_its_definitions_routes_and_data) {
  OldCluster old;
  const std::string helm = old.release("kube-system/traefik", "name: traefik");
  old.deploy("kube-system/traefik", "rancher/mirrored-library-traefik:3.3",
             "volumes: [{secret: {secretName: dns-token}}]", helm);
  old.add("HelmChart.helm.cattle.io kube-system/traefik", "", of_addon("traefik"));
  old.add("IngressClass.networking.k8s.io traefik", "", helm);
  old.add("CustomResourceDefinition.apiextensions.k8s.io gateways", "", helm);
  old.add("TLSStore.traefik.io kube-system/default",
          "spec: {defaultCertificate: {secretName: wildcard}}", helm);
  old.add("Secret kube-system/wildcard", "", helm);
  old.add("PersistentVolumeClaim kube-system/acme", "", helm);
  old.add("Secret kube-system/dns-token");
  EXPECT_EQ(old.kept(), (Texts{"gateways", "default", "wildcard", "acme", "dns-token"}));
}

TEST(Classify, lookalikes_stay) {
  OldCluster old;
  old.deploy("kube-system/traefik", "traefik:v3", "",
             old.release("kube-system/traefik", "name: traefik"));
  old.deploy("kube-system/lan", "coredns/coredns", "",
             old.release("kube-system/lan", "name: coredns"));
  old.deploy("dns/coredns", "rancher/mirrored-coredns-coredns");
  old.deploy("farm/longhorn", "me/cattle", "", old.release("farm/longhorn", "name: longhorn"));
  old.deploy("shop/web", "", "containers: [{image: kube-vip/kube-vip}, {image: nginx}]");
  EXPECT_EQ(old.kept().size(), old.objects.size());
}

OldCluster metallb_by(const std::string& chart) {
  OldCluster old;
  const std::string helm = chart.empty() ? "" : old.release("lb/infra", chart);
  old.add("Namespace lb");
  old.deploy("lb/speaker", "quay.io/metallb/speaker@sha256:00", "serviceAccountName: account",
             helm);
  old.add("ReplicaSet.apps lb/old", "", "ownerReferences: [{uid: Deployment.apps lb/speaker}]");
  old.add("ServiceAccount lb/account", "", helm);
  old.add("ClusterRole.rbac.authorization.k8s.io role", "", helm);
  old.add("ClusterRoleBinding.rbac.authorization.k8s.io binding",
          "roleRef: {kind: ClusterRole, name: role}, subjects: [{kind: ServiceAccount, namespace: "
          "lb, name: account}]",
          helm);
  old.add("Service lb/hook", "spec: {selector: {app: speaker}}", helm);
  old.add("Endpoints lb/hook");
  old.add("ValidatingWebhookConfiguration.admissionregistration.k8s.io hook",
          "webhooks: [{clientConfig: {service: {namespace: lb, name: hook}}}]");
  old.add("CustomResourceDefinition.apiextensions.k8s.io pools",
          "spec: {group: metallb.io, names: {kind: IPAddressPool}}");
  old.add("IPAddressPool.metallb.io lb/pool");
  if (!chart.empty()) old.add("Secret lb/extra", "", helm);
  return old;
}

TEST(Classify, a_component_goes_with_all_its_parts) {
  EXPECT_EQ(metallb_by("").kept(), Texts{});
  EXPECT_EQ(metallb_by("name: metallb").kept(), Texts{});
}

TEST(Classify, an_umbrella_chart_keeps_its_release_and_its_other_parts) {
  for (const char* chart : {"name: infra", "name: metallb, dependencies: [{name: metallb}]"})
    EXPECT_EQ(metallb_by(chart).kept(), (Texts{"infra.v1", "lb", "extra"}));
}

TEST(Classify, what_the_user_shares_with_a_component_stays) {
  OldCluster old = metallb_by("name: metallb");
  old.deploy("lb/mine", "nginx", "serviceAccountName: account");
  old.add("Service lb/metrics", "spec: {selector: {app: speaker}}",
          old.release("lb/monitor", "name: monitor"));
  EXPECT_EQ(old.kept(),
            (Texts{"lb", "account", "role", "binding", "mine", "monitor.v1", "metrics"}));
}

TEST(Classify, flux_and_argo_would_install_components_again) {
  OldCluster old;
  old.add("Kustomization.kustomize.toolkit.fluxcd.io flux/infra");
  old.add("Kustomization.kustomize.toolkit.fluxcd.io flux/apps");
  old.add(
      "Application.argoproj.io argo/root",
      "status: {resources: [{group: argoproj.io, kind: Application, namespace: argo, name: os}]}");
  old.add("Application.argoproj.io argo/os", "spec: {source: {path: kured}}");
  old.add("HelmRelease.helm.toolkit.fluxcd.io flux/disks",
          "spec: {chart: {spec: {chart: longhorn}}}",
          "labels: {kustomize.toolkit.fluxcd.io/namespace: flux, kustomize.toolkit.fluxcd.io/name: "
          "infra}");
  old.deploy("os/kured", "kubereboot/kured", "",
             "annotations: {argocd.argoproj.io/tracking-id: 'os:apps/Deployment:os/kured'}");
  EXPECT_EQ(old.kept(), (Texts{"infra", "apps", "root", "os"}));
  Texts found;
  for (const Classification& each : classify(old.objects))
    found.push_back(join(each.reinstalls, ","));
  EXPECT_EQ(found, (Texts{"Longhorn", "", "kured", "kured", "", ""}));
}

}  // namespace
}  // namespace tripod::migration
