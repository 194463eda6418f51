// The order in which a pod gets its claims.

#include "tests/unit/firmware/kubelet/kubelet_fixture.h"

namespace tripod::kubelet {
namespace {

using ClaimsTest = SilentServer;

TEST_F(ClaimsTest, a_pod_waits_for_the_first_claim_by_name_whatever_its_own_order) {
  for (const char* name : {"a", "b"}) {
    api.put("persistentvolumeclaims",
            json::Object{{"metadata", json::Object{{"name", name}, {"namespace", "default"}}}});
  }
  pod("web", R"({"volumes":[{"name":"one","persistentVolumeClaim":{"claimName":"b"}},
                            {"name":"two","persistentVolumeClaim":{"claimName":"a"}}],
      "containers":[{"name":"c","image":"web","volumeMounts":[
          {"name":"one","mountPath":"/one"},{"name":"two","mountPath":"/two"}]}]})");
  loop.run_for(10s);
  EXPECT_TRUE(has_event(R"(claim "a" is not bound)"));
  EXPECT_FALSE(has_event(R"(claim "b" is not bound)"));
}

TEST_F(ClaimsTest, a_local_volume_of_another_node_is_not_mounted) {
  api.put("persistentvolumes", *json::parse(R"({"metadata":{"name":"far"},"spec":{
    "local":{"path":"/data"},"nodeAffinity":{"required":{"nodeSelectorTerms":[{"matchExpressions":[
    {"key":"kubernetes.io/hostname","operator":"In","values":["other"]}]}]}}}})"));
  api.put("persistentvolumeclaims", *json::parse(R"({"metadata":{"name":"a","namespace":"default"},
    "spec":{"volumeName":"far"},"status":{"phase":"Bound"}})"));
  with_volume("web", R"("persistentVolumeClaim":{"claimName":"a"})");
  loop.run_for(10s);
  EXPECT_TRUE(has_event("does not allow this node"));
  EXPECT_EQ(machine.started, 0);
}

TEST_F(ClaimsTest, an_nfs_volume_is_mounted_with_its_options) {
  api.put("persistentvolumes", *json::parse(R"({"metadata":{"name":"films"},"spec":{
    "nfs":{"server":"nas","path":"/films"},"mountOptions":["noatime"]}})"));
  api.put("persistentvolumeclaims", *json::parse(R"({"metadata":{"name":"a","namespace":"default"},
    "spec":{"volumeName":"films"},"status":{"phase":"Bound"}})"));
  with_volume("web", R"("persistentVolumeClaim":{"claimName":"a"})");
  ASSERT_TRUE(becomes("web", "Running"));
  EXPECT_TRUE(std::ranges::any_of(machine.mounts, [](const auto& mount) {
    return mount.second.source == "nas:/films" &&
           std::ranges::count(mount.second.options, std::string("noatime")) == 1;
  }));
}

}  // namespace
}  // namespace tripod::kubelet
