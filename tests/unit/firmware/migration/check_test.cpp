#include <gtest/gtest.h>

#include "platform/json/fields.h"
#include "tests/unit/firmware/migration/old_cluster.h"

namespace tripod::migration {
namespace {

using Texts = std::vector<std::string>;

OldCluster k3s() {
  OldCluster old;
  old.add("Node pi-1",
          "spec: {podCIDRs: [10.42.3.0/24]}, status: {addresses: [{address: 192.168.1.11}]}");
  old.add("Service default/kubernetes", "spec: {clusterIP: 10.43.0.1}");
  old.deploy("kube-system/traefik", "rancher/mirrored-library-traefik");
  return old;
}

TEST(Check, a_workload_gets_the_changes_that_it_needs) {
  const std::pair<const char*, Texts> cases[] = {
      {"nodeSelector: {kubernetes.io/arch: arm64, node-role.kubernetes.io/control-plane: ''}", {}},
      {"nodeSelector: {node-role.kubernetes.io/control-plane: 'true'}", {"control-plane-label"}},
      {"nodeSelector: {disk: ssd, kubernetes.io/hostname: nas}", {"node-names", "node-labels"}},
      {"affinity: {nodeSelectorTerms: [{matchExpressions: [{key: a, operator: Exists}]}]}",
       {"node-labels"}},
      {"affinity: {nodeSelectorTerms: [{matchExpressions: [{key: a, operator: Exists}]}, "
       "{matchExpressions: [{key: node-role.kubernetes.io/control-plane, operator: Exists}]}]}",
       {}},
      {"volumes: [{hostPath: {path: /dev/ttyUSB0}}, {hostPath: {path: /}}]", {}},
      {"volumes: [{hostPath: {path: //srv/}}]", {"host-path"}},
      {"volumes: [{hostPath: {path: /mnt/usb}}]", {"second-disk", "host-path"}},
      {"volumes: [{hostPath: {path: /run/media/a}}]", {"second-disk", "host-path"}},
      {"volumes: [{name: a, hostPath: {path: /}}], containers: [{volumeMounts: [{name: a}]}]",
       {"host-path"}},
      {"initContainers: [{imagePullPolicy: Never}]", {"local-images"}},
      {"initContainers: [{image: 'localhost:5000/a'}]", {"loopback-registry"}},
      {"volumes: [{hostPath: {path: /run/k3s/containerd}}]", {"runtime-socket"}},
      {"volumes: [{hostPath: {path: /var/lib/rancher/k3s/storage}}]", {"distribution-folder"}},
      {"volumes: [{iscsi: {lun: 1}}]", {"unsupported-field"}},
      {"volumes: [{persistentVolumeClaim: {claimName: shared}}]", {"shared-claim"}},
      {"volumes: [{configMap: {name: proxies}}]", {"old-ranges"}},
      {"dnsConfig: {nameservers: [110.43.0.10, 10.44.0.1, 192.168.1.110]}", {}},
      {"runtimeClassName: nvidia", {"runtime-class"}},
      {"securityContext: {sysctls: [{name: net.ipv4.tcp_syncookies}]}", {}},
      {"securityContext: {sysctls: [{name: net.ipv4.ip_forward}]}", {"sysctls"}},
  };
  for (const auto& [spec, changes] : cases) {
    OldCluster old = k3s();
    old.claim("shared", "csi: {driver: driver.longhorn.io}", "accessModes: [ReadWriteMany]");
    old.add("ConfigMap shop/proxies", "data: {a: 'trust 10.42.0.0/16;'}");
    old.add("Service shop/web", "spec: {clusterIP: 10.43.1.1, selector: {app: web}}");
    old.deploy("shop/web", "nginx", spec);
    const Report report = check_cluster(old.objects);
    ASSERT_EQ(report.workloads.size(), 2);
    EXPECT_EQ(report.workloads[0].verdict, Verdict::replaced);
    EXPECT_EQ(report.workloads[1].findings, changes) << spec;
    EXPECT_EQ(report.workloads[1].verdict,
              changes.empty() ? Verdict::works : Verdict::needs_change);
  }
}

TEST(Check, other_objects_get_theirs) {
  const std::tuple<const char*, const char*, Texts> cases[] = {
      {"CiliumNetworkPolicy.cilium.io a/b", "", {"vendor-policies"}},
      {"CustomResourceDefinition.apiextensions.k8s.io a",
       "spec: {group: cilium.io, names: {kind: CiliumNetworkPolicy}}",
       {}},
      {"HelmChart.helm.cattle.io a/b", "spec: {chart: gitea}", {"helm-chart"}},
      {"Ingress.extensions a/b", "", {"api-version"}},
      {"IngressRoute.traefik.io a/b",
       "spec: {routes: [{match: 'Host(`a`) && Header(`b`,`c`)'}]}",
       {}},
      {"IngressRoute.traefik.io a/b", "spec: {routes: [{match: 'Host(`a`,`b`)'}]}", {"traefik-2"}},
      {"IngressRouteTCP.traefik.io a/b", "spec: {entryPoints: [mqtt]}", {"traefik-options"}},
      {"NetworkPolicy.networking.k8s.io a/b",
       "spec: {ingress: [{from: [{namespaceSelector: {matchLabels: {name: kube-system}}}]}]}",
       {"traefik-namespace"}},
      {"Endpoints a/b", "subsets: [{addresses: [{ip: 192.168.1.11}]}]", {"host-programs"}},
      {"Endpoints a/b", "subsets: [{addresses: [{ip: 192.168.1.11, targetRef: {}}]}]", {}},
      {"Service a/b",
       "spec: {type: LoadBalancer}, status: {loadBalancer: {ingress: [{ip: 192.168.1.11}]}}",
       {"service-address"}},
      {"ConfigMap kube-system/coredns-custom",
       R"(data: {a.server: "lan {\nfile /db\n}"})",
       {"coredns-plugins"}},
  };
  for (const auto& [name, fields, changes] : cases) {
    OldCluster old = k3s();
    old.add(name, fields);
    EXPECT_EQ(needed_changes(check_cluster(old.objects)), changes) << name << fields;
  }
}

TEST(Check, a_traefik_of_the_user_has_none_of_the_limits) {
  OldCluster old;
  old.deploy("edge/traefik", "traefik:2.11");
  old.add("IngressRoute.traefik.containo.us a/b", "spec: {entryPoints: [mqtt]}");
  const Report report = check_cluster(old.objects);
  EXPECT_EQ(needed_changes(report), Texts{});
  EXPECT_EQ(setup_of(report), Texts{});
}

TEST(Check, names_unsaved_data_and_the_room) {
  constexpr std::int64_t gib = 1 << 30;
  OldCluster old;
  old.claim("db", "csi: {driver: driver.longhorn.io}");
  old.claim("files", "local: {path: /srv}");
  old.claim("nas", "nfs: {server: nas, path: /a}");
  old.claim("raw", "local: {path: /dev/sda}", "volumeMode: Block");
  old.add("PersistentVolume released");
  old.add("VolumeSnapshot.snapshot.storage.k8s.io shop/monday");
  old.deploy("shop/web", "nginx", "volumes: [{hostPath: {path: /srv}}, {emptyDir: {}}]");
  const Report report = check_cluster(old.objects, {{"shop/db", 5}});
  Texts unsaved;
  for (const Remark& each : report.not_saved) unsaved.push_back(each.subject);
  EXPECT_EQ(unsaved, (Texts{"Deployment shop/web", "PersistentVolume released",
                            "PersistentVolumeClaim shop/nas", "PersistentVolumeClaim shop/raw",
                            "VolumeSnapshot shop/monday"}));
  EXPECT_EQ(report.with_empty_dir, Texts{"Deployment shop/web"});
  EXPECT_EQ(report.room.folder_bytes, gib + 5);
  EXPECT_EQ(report.room.local_bytes, gib);
  EXPECT_EQ(report.room.replicated_bytes, gib * 9 / 4);
}

TEST(Check, names_an_empty_dir_unless_it_is_for_scratch_files) {
  OldCluster old;
  old.deploy("a/b", "",
             "volumes: [{name: a, emptyDir: {}}], containers: [{volumeMounts: [{name: a, "
             "mountPath: /tmp}, {name: a, mountPath: /data}]}]");
  EXPECT_EQ(check_cluster(old.objects).not_saved.at(0).detail, "emptyDir at /data");
}

TEST(Check, a_pending_claim_has_no_data_to_lose) {
  OldCluster old;
  old.add("PersistentVolumeClaim shop/new", "status: {phase: Pending}");
  EXPECT_TRUE(check_cluster(old.objects).not_saved.empty());
  old.add("PersistentVolumeClaim shop/old", "status: {phase: Lost}");
  EXPECT_EQ(check_cluster(old.objects).not_saved.size(), 1U);
}

TEST(Check, tripods_own_objects_are_no_findings) {
  OldCluster old;
  old.add("ClusterRoleBinding.rbac.authorization.k8s.io tripod:worker:board-4");
  old.add("Service kube-system/kube-dns");
  old.add("Endpoints kube-system/kube-dns");
  old.add("EndpointSlice.discovery.k8s.io kube-system/kube-dns-x", "",
          "labels: {kubernetes.io/service-name: kube-dns}");
  EXPECT_EQ(old.kept(), Texts{});
  EXPECT_TRUE(check_cluster(old.objects).findings.empty());
}

TEST(Check, names_what_waits_for_a_replaced_component) {
  OldCluster old;
  old.add("HelmRelease.helm.toolkit.fluxcd.io a/disks", "spec: {chartRef: {name: longhorn}}");
  old.add("HelmRelease.helm.toolkit.fluxcd.io a/app", "spec: {dependsOn: [{name: disks}]}");
  old.add("Application.argoproj.io a/classes");
  old.add("StorageClass.storage.k8s.io fast", "provisioner: driver.longhorn.io",
          "annotations: {argocd.argoproj.io/tracking-id: 'classes:'}");
  old.add("VolumeSnapshotContent.snapshot.storage.k8s.io c", "spec: {driver: driver.longhorn.io}");
  old.add("VolumeSnapshot.snapshot.storage.k8s.io a/s",
          "status: {boundVolumeSnapshotContentName: c}");
  const Report report = check_cluster(old.objects);
  EXPECT_EQ(old.kept(), (Texts{"app", "classes", "fast"}));
  EXPECT_EQ(uses(report, "dangling"), Texts{"HelmRelease a/app: HelmRelease a/disks"});
  EXPECT_EQ(uses(report, "reinstall"), Texts{"Application a/classes: Longhorn"});
  EXPECT_EQ(uses(report, "snapshots").size(), 2);
}

TEST(Check, says_when_the_default_ranges_fit) {
  OldCluster old;
  old.add("Node pi", "spec: {podCIDRs: [10.244.1.0/24]}");
  EXPECT_TRUE(report_text(check_cluster(old.objects)).contains("10.244.0.0/16, fits"));
  EXPECT_FALSE(report_text(check_cluster(k3s().objects)).contains("fits"));
}

TEST(Check, derives_the_setup) {
  OldCluster old = k3s();
  EXPECT_EQ(setup_of(check_cluster(old.objects)),
            (Texts{"--service-cidr=10.43.0.0/16", "controller-manager.cluster-cidr=10.42.0.0/16",
                   "--load-balancer-pool=FIRST-LAST", "ingress.controller=traefik"}));
  old.add("Node pi-2", "",
          R"(annotations: {k3s.io/node-args: '["--cluster-cidr","10.40.0.0/15,fd42::/56"]'})");
  old.add("IPAddressPool.metallb.io lb/pool", "spec: {addresses: [10.0.0.20 - 10.0.0.29]}");
  old.add("Service kube-system/traefik",
          "spec: {type: LoadBalancer, selector: {app: traefik}, loadBalancerIP: 10.0.0.25}");
  old.add("ConfigMap kube-system/coredns",
          R"(data: {Corefile: ". {\nkubernetes k8s.lan\n}\nlan {\nforward . 10.0.0.1\n}"})");
  EXPECT_EQ(setup_of(check_cluster(old.objects)),
            (Texts{"kubelet.cluster-domain=k8s.lan", "--service-cidr=10.43.0.0/16",
                   "controller-manager.cluster-cidr=10.40.0.0/15,fd42::/56",
                   "--load-balancer-pool=10.0.0.25,10.0.0.20-10.0.0.29",
                   "ingress.controller=traefik", "network.dns-forward-zones=lan=10.0.0.1"}));
}

TEST(Check, prints_no_value_of_a_secret_and_no_control_character) {
  OldCluster old = k3s();
  old.add("Secret shop/a\033", "data: {hostPath: '" + to_base64("hunter2@10.43.7.7 pi-1") + "'}");
  const Report report = check_cluster(old.objects);
  EXPECT_EQ(needed_changes(report), (Texts{"old-ranges", "node-names"}));
  const std::string printed = report_text(report) + json::serialize(json::write_fields(report));
  for (const char* hidden : {"hunter2", "10.43.7.7", "pi-1", "\033"})
    EXPECT_FALSE(printed.contains(hidden)) << hidden;
}

}  // namespace
}  // namespace tripod::migration
