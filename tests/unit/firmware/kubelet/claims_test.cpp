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

}  // namespace
}  // namespace tripod::kubelet
