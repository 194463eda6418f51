// Defaults that Kubernetes 1.37 adds, and what is refused while a board has an older release.

#include "firmware/apiserver/resources/version_skew.h"
#include "tests/unit/firmware/apiserver/fixture.h"

namespace tripod::apiserver {
namespace {

class NewerFields : public test::ApiServerTest {
 protected:
  const std::string autoscalers =
      "/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers";

  test::Answer make_autoscaler(std::string_view name, int least) {
    return post(autoscalers, std::format(R"({{"metadata":{{"name":"{}"}},"spec":{{"minReplicas":{},
      "maxReplicas":3,"scaleTargetRef":{{"apiVersion":"apps/v1","kind":"Deployment","name":"web"}},
      "metrics":[{{"type":"External","external":{{"metric":{{"name":"queue"}},
        "target":{{"type":"Value","value":"1"}}}}}}]}}}})",
                                         name, least));
  }
  test::Answer make_rule() {
    return post("/apis/resource.k8s.io/v1/devicetaintrules", R"({"metadata":{"generateName":"r"},
      "spec":{"taint":{"key":"hot","effect":"None"}}})");
  }
  void set_kubelet_version(const std::string& node, std::string_view version) {
    post("/api/v1/nodes",
         std::format(R"({{"metadata":{{"name":"{}","labels":{{"{}":"true"}}}}}})", node,
                     node == "worker" ? "role" : "node-role.kubernetes.io/control-plane"));
    const std::string status =
        std::format(R"({{"status":{{"nodeInfo":{{"kubeletVersion":"{}"}}}}}})", version);
    ASSERT_EQ(patch("/api/v1/nodes/" + node + "/status", "merge-patch", status).code, 200);
    settle();
  }
  static Task<void> store(test::MemoryEtcd* etcd, etcd::PutRequest request) {
    EXPECT_TRUE((co_await etcd->put(std::move(request))).has_value());
  }
};

TEST_F(NewerFields, an_autoscaler_counts_the_changes_of_its_spec) {
  const auto generation_after = [this](std::string change) {
    return json::get_int(patch(autoscalers + "/a", "merge-patch", std::move(change)).body,
                         "metadata", "generation");
  };
  ASSERT_EQ(make_autoscaler("a", 1).code, 201);
  EXPECT_EQ(generation_after(R"({"metadata":{"labels":{"a":"b"}}})"), 1);
  EXPECT_EQ(generation_after(R"({"spec":{"maxReplicas":4}})"), 2);
  const test::Answer refused =
      patch(autoscalers + "/a", "merge-patch", R"({"spec":{"minReplicas":0,"metrics":null}})");
  EXPECT_TRUE(refused.message().contains("at least one Object or External metric")) << refused.text;
}

TEST_F(NewerFields, a_pod_that_asks_as_a_whole_gets_the_limits_of_its_containers) {
  post("/api/v1/namespaces/default/serviceaccounts", R"({"metadata":{"name":"default"}})");
  const test::Answer made = post("/api/v1/namespaces/default/pods", R"({"metadata":{"name":"p"},
    "spec":{"resources":{"requests":{"cpu":"2"}},"containers":[
      {"name":"a","image":"a","resources":{"limits":{"cpu":"1","memory":"1Gi"}}},
      {"name":"b","image":"b","resources":{"limits":{"cpu":"1","memory":"1Gi"}}}]}})");
  ASSERT_EQ(made.code, 201) << made.text;
  const json::Value wanted = *json::parse(
      R"({"requests":{"cpu":"2","memory":"2Gi"},"limits":{"cpu":"2","memory":"2Gi"}})");
  EXPECT_TRUE(json::equal_semantic(json::find(made.body, "spec", "resources"), &wanted))
      << made.text;
  EXPECT_EQ(json::get_string(made.body, "status", "qosClass"), "Guaranteed");
  for (const std::string path : {"p", "p/resize"}) {
    const test::Answer kept = patch("/api/v1/namespaces/default/pods/" + path, "merge-patch",
                                    R"({"spec":{"resources":null}})");
    EXPECT_TRUE(json::equal_semantic(json::find(kept.body, "spec", "resources"), &wanted))
        << kept.text;
  }
}

TEST_F(NewerFields, wait_until_the_node_of_every_member_is_updated) {
  set_kubelet_version("worker", "v1.36.0+tripod");
  ASSERT_EQ(make_autoscaler("before", 0).code, 201);
  set_kubelet_version("member", "v1.36.0+tripod");
  const test::Answer refused = make_rule();
  EXPECT_EQ(refused.code, 409);
  EXPECT_TRUE(refused.message().contains("member has an older release")) << refused.text;
  EXPECT_EQ(make_autoscaler("zero", 0).code, 409);
  ASSERT_EQ(make_autoscaler("one", 1).code, 201);
  EXPECT_EQ(patch(autoscalers + "/one", "merge-patch", R"({"spec":{"minReplicas":0}})").code, 409);
  EXPECT_EQ(patch(autoscalers + "/before", "merge-patch", R"({"spec":{"maxReplicas":4}})").code,
            200);
  for (const std::string_view version : {"v1.34.1", "v1.37.0+tripod"}) {
    set_kubelet_version("member", version);
    EXPECT_EQ(make_rule().code, 201) << version;
  }
}

TEST_F(NewerFields, wait_until_every_api_server_is_updated) {
  etcd::PutRequest record;
  record.key = std::format("{}192.0.2.7", server_records_prefix);
  record.value = R"({"subsets":[{"addresses":[{"ip":"192.0.2.7"}]}]})";
  run(store(&etcd_, record));
  EXPECT_TRUE(make_rule().message().contains("192.0.2.7 has an older release"));
  etcd_.lose_key(record.key);
  EXPECT_EQ(make_rule().code, 201);
}

}  // namespace
}  // namespace tripod::apiserver
