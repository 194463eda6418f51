// Subresources of pods: evictions within budgets, ephemeral containers, resizing.

#include "firmware/kube/protobuf/protobuf.h"
#include "tests/unit/firmware/apiserver/fixture.h"

namespace tripod::test {
namespace {

constexpr const char* pods = "/api/v1/namespaces/default/pods";
constexpr const char* budgets = "/apis/policy/v1/namespaces/default/poddisruptionbudgets";
constexpr const char* eviction = R"({"metadata":{"name":"a"}})";
constexpr const char* running =
    R"({"status":{"phase":"Running","conditions":[{"type":"Ready","status":"True"}]}})";

class RunningPodTest : public ApiServerTest {
 protected:
  void SetUp() override {
    ApiServerTest::SetUp();
    const Answer made = post(pods, R"({"metadata":{"name":"a","labels":{"app":"web"}},
        "spec":{"nodeName":"n1","containers":[{"name":"c","image":"i",
          "resources":{"requests":{"cpu":"100m"}}}]}})");
    ASSERT_EQ(made.code, 201) << made.text;
    ASSERT_EQ(patch(pod() + "/status", "merge-patch", running).code, 200);
  }
  std::string pod() const { return std::string(pods) + "/a"; }
  void allow(int disruptions) {
    const std::string budget = std::string(budgets) + "/b";
    if (get(budget).code == 404) {
      post(budgets, R"({"metadata":{"name":"b"},"spec":{"minAvailable":1,
                        "selector":{"matchLabels":{"app":"web"}}}})");
    }
    const Answer counted =
        patch(budget + "/status", "merge-patch",
              std::format(
                  R"({{"status":{{"observedGeneration":1,"disruptionsAllowed":{},"currentHealthy":1,
                       "desiredHealthy":1,"expectedPods":1}}}})",
                  disruptions));
    ASSERT_EQ(counted.code, 200) << counted.text;
    settle();
  }
};

TEST_F(RunningPodTest, is_evicted_if_its_budget_bears_it) {
  allow(0);
  const Answer refused = post(pod() + "/eviction", eviction);
  EXPECT_EQ(refused.code, 429);
  EXPECT_EQ(refused.message(), "Cannot evict pod as it would violate the pod's disruption budget.");
  const json::Array* causes = json::get_array(refused.body, "details", "causes");
  ASSERT_TRUE(causes) << refused.text;
  EXPECT_EQ(json::get_string(causes->front(), "message"),
            "The disruption budget b needs 1 healthy pods and has 1 currently");
  allow(1);
  EXPECT_EQ(post(pod() + "/eviction?dryRun=All", eviction).code, 201);
  EXPECT_EQ(json::get_int(get(std::string(budgets) + "/b").body, "status", "disruptionsAllowed"),
            1);
  EXPECT_EQ(post(pod() + "/eviction", eviction).code, 201);
  const Answer evicted = get(pod());
  EXPECT_FALSE(json::get_string(evicted.body, "metadata", "deletionTimestamp").empty());
  EXPECT_NE(evicted.text.find("EvictionByEvictionAPI"), Bytes::npos);
  const Answer budget = get(std::string(budgets) + "/b");
  EXPECT_EQ(json::get_int(budget.body, "status", "disruptionsAllowed"), 0);
  EXPECT_TRUE(json::find(budget.body, "status", "disruptedPods", "a"));
}

TEST_F(RunningPodTest, is_evicted_by_a_body_of_policy_v1beta1) {
  const std::string path = pod() + "/eviction";
  const auto body = [](std::string_view version, std::string_view name_space = "default") {
    return std::format(
        R"({{"apiVersion":"{}","kind":"Eviction","metadata":{{"name":"a","namespace":"{}"}}}})",
        version, name_space);
  };
  EXPECT_EQ(post(path, body("policy/v2")).code, 400);
  EXPECT_EQ(post(path, body("policy/v1", "elsewhere")).code, 400);
  const auto packed = kube::protobuf::encode(*json::parse(body("policy/v1beta1")));
  ASSERT_TRUE(packed.has_value());
  EXPECT_EQ(send({.method = "POST",
                  .path = path + "?dryRun=All",
                  .body = *packed,
                  .content_type = std::string(kube::protobuf::media_type)})
                .code,
            201);
  EXPECT_EQ(post(path, body("policy/v1beta1")).code, 201);
  EXPECT_TRUE(json::find(get(pod()).body, "metadata", "deletionTimestamp"));
}

TEST_F(RunningPodTest, a_budget_that_nobody_has_counted_yet_refuses_for_now) {
  post(budgets, R"({"metadata":{"name":"b"},"spec":{"minAvailable":1,
                    "selector":{"matchLabels":{"app":"web"}}}})");
  settle();
  const Answer refused = post(pod() + "/eviction", eviction);
  EXPECT_EQ(refused.code, 429);
  EXPECT_EQ(refused.headers.get("retry-after"), "10");
}

TEST_F(RunningPodTest, gets_ephemeral_containers_and_keeps_them) {
  const std::string path = pod() + "/ephemeralcontainers";
  const Answer added =
      patch(path, "strategic-merge-patch",
            R"({"metadata":{"labels":{"app":"other"}},"spec":{"ephemeralContainers":[
          {"name":"debugger","image":"busybox","targetContainerName":"c"}]}})");
  ASSERT_EQ(added.code, 200) << added.text;
  EXPECT_EQ(json::get_string(added.body, "metadata", "labels", "app"), "web");
  EXPECT_EQ(json::get_array(added.body, "spec", "ephemeralContainers")->size(), 1U);
  const Answer removed = patch(path, "merge-patch", R"({"spec":{"ephemeralContainers":[]}})");
  EXPECT_EQ(removed.code, 422);
  EXPECT_NE(removed.message().find("existing ephemeral containers \"debugger\" may not be removed"),
            std::string_view::npos);
  const Answer lost = patch(path, "strategic-merge-patch",
                            R"({"spec":{"ephemeralContainers":[
          {"name":"two","image":"busybox","targetContainerName":"none"}]}})");
  EXPECT_EQ(lost.code, 422);
  EXPECT_NE(lost.message().find("targetContainerName: Not found: \"none\""), std::string_view::npos)
      << lost.text;
}

TEST_F(RunningPodTest, is_resized_through_the_subresource_alone) {
  constexpr const char* more =
      R"({"spec":{"containers":[{"name":"c","resources":{"requests":{"cpu":"200m"}}}]}})";
  EXPECT_EQ(patch(pod(), "strategic-merge-patch", more).code, 422);
  EXPECT_EQ(patch(pod() + "/resize", "strategic-merge-patch", more).code, 403) << "without a node";
  post("/api/v1/nodes", R"({"metadata":{"name":"n1"},"status":{"allocatable":{"cpu":"1"},
      "declaredFeatures":["InPlacePodLevelResourcesVerticalScaling"]}})");
  settle();
  const Answer huge =
      patch(pod() + "/resize", "merge-patch", R"({"spec":{"resources":{"requests":{"cpu":"2"}}}})");
  EXPECT_TRUE(huge.message().ends_with("cpu, requested: 2000, allocatable: 1000")) << huge.text;
  const Answer resized = patch(pod() + "/resize", "strategic-merge-patch", more);
  ASSERT_EQ(resized.code, 200) << resized.text;
  EXPECT_EQ(json::get_int(resized.body, "metadata", "generation"), 2);
  EXPECT_NE(resized.text.find("200m"), Bytes::npos);
  const Answer whole = patch(pod() + "/resize", "merge-patch",
                             R"({"spec":{"resources":{"requests":{"cpu":"500m"}}}})");
  ASSERT_EQ(whole.code, 200) << whole.text;
  EXPECT_EQ(json::get_string(whole.body, "spec", "resources", "requests", "cpu"), "500m");
  const Answer other = patch(
      pod() + "/resize", "strategic-merge-patch",
      R"({"spec":{"containers":[{"name":"c","resources":{"requests":{"cpu":"200m","ephemeral-storage":"1Gi"}}}]}})");
  EXPECT_EQ(other.code, 422);
}

TEST_F(RunningPodTest, status_is_judged_as_a_whole) {
  EXPECT_EQ(
      patch(pod() + "/status", "merge-patch", R"({"status":{"nominatedNodeName":"A B"}})").code,
      422);
  const std::string sets = "/apis/apps/v1/namespaces/default/replicasets";
  ASSERT_EQ(post(sets, R"({"metadata":{"name":"r"},"spec":{"selector":{"matchLabels":{"a":"b"}},
        "template":{"metadata":{"labels":{"a":"b"}},"spec":{"containers":[{"name":"c","image":"i"}]}}}})")
                .code,
            201);
  const Answer odd =
      patch(sets + "/r/status", "merge-patch", R"({"status":{"replicas":1,"readyReplicas":2}})");
  EXPECT_EQ(odd.code, 422);
  EXPECT_EQ(odd.message(),
            "ReplicaSet.apps \"r\" is invalid: status.readyReplicas: Invalid value: 2: cannot be "
            "greater than status.replicas");
}

}  // namespace
}  // namespace tripod::test
