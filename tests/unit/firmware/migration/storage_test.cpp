#include <gtest/gtest.h>

#include "tests/unit/firmware/migration/old_cluster.h"

namespace tripod::migration {
namespace {

using Texts = std::vector<std::string>;

TEST(Storage, a_claim_is_copied_unless_its_server_outlives_the_cluster) {
  using enum ClaimData;
  using enum StorageTarget;
  const std::tuple<const char*, ClaimData, StorageTarget> cases[] = {
      {"csi: {driver: driver.longhorn.io, volumeAttributes: {share: 'true'}}", copied, replicated},
      {"csi: {driver: rook-ceph.rbd.csi.ceph.com}", copied, replicated},
      {"csi: {driver: example.org}", copied, kept},
      {"hostPath: {path: /srv}", copied, local},
      {"nfs: {server: nas, path: /a}", external, kept},
      {"csi: {driver: smb.csi.k8s.io, volumeAttributes: {source: //nas/a}}", external, kept},
      {"csi: {driver: smb.csi.k8s.io, volumeAttributes: {source: //PI.lan/a}}", copied, local},
      {"nfs: {server: 192.168.1.11, path: /a}", copied, local},
      {"nfs: {server: 192.168.1.10, path: /a}", copied, local},
      {"nfs: {server: 10.43.0.7, path: /a}", copied, local},
      {"csi: {volumeAttributes: {server: nfs.shop.svc, share: /}}", copied, local},
  };
  for (const auto& [volume, data, target] : cases) {
    OldCluster old;
    old.add("Node pi", "status: {addresses: [{address: 192.168.1.11}]}");
    old.add("Service shop/nfs", "spec: {clusterIP: 10.43.0.7, selector: {app: nfs}}");
    old.add("Pod a/vip",
            "spec: {containers: [{image: kube-vip, env: [{name: address, value: 192.168.1.10}]}]}");
    old.claim("a", volume);
    const ClaimPlan plan = plan_storage(old.objects).claims.at("shop/a");
    EXPECT_EQ(plan.data, data) << volume;
    EXPECT_EQ(plan.target, target) << volume;
  }
}

TEST(Storage, a_class_is_mapped_by_its_provisioner) {
  OldCluster old;
  old.add("StorageClass.storage.k8s.io a", "provisioner: driver.longhorn.io");
  old.add("StorageClass.storage.k8s.io b", "provisioner: rancher.io/local-path");
  old.add("StorageClass.storage.k8s.io longhorn", "provisioner: nfs.csi.k8s.io");
  Texts targets;
  for (const StoragePlan plan = plan_storage(old.objects);
       const auto& [name, target] : plan.classes)
    targets.emplace_back(names_of(target).at(static_cast<std::size_t>(target)));
  EXPECT_EQ(targets, (Texts{"replicated", "local", "kept"}));
}

}  // namespace
}  // namespace tripod::migration
