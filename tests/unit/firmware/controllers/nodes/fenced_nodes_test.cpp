#include "firmware/kube/nodes/fencing.h"
#include "tests/unit/firmware/controllers/cluster.h"

namespace tripod::controllers {
namespace {

struct FencedNodeTest : ClusterTest {
  void add_pod(std::string_view name, Duration clock_offset) {
    api.put(
        "pods",
        parse(std::format(
            R"({{"metadata":{{"name":"{}","namespace":"default","creationTimestamp":"{}",
        "ownerReferences":[{{"apiVersion":"example.com/v1","kind":"App","name":"a","uid":"u",
        "controller":true}}]}},"spec":{{"nodeName":"node-1","containers":[{{"name":"c"}}],
        "tolerations":[{{"key":"node.kubernetes.io/unreachable","operator":"Exists",
        "effect":"NoExecute","tolerationSeconds":300}}]}}}})",
            name,
            to_rfc3339(std::chrono::floor<std::chrono::seconds>(loop.wall_now() + clock_offset)))));
  }
};

TEST_F(FencedNodeTest, the_clock_that_stamped_a_pod_does_not_decide_whether_it_fails_over) {
  add_node("node-1");
  add_pod("before", std::chrono::hours(1));
  start();
  loop.run_for(10s);
  ASSERT_NE(api.find("pods", "default/before"), nullptr);
  api.modify("nodes", "node-1", [](json::Value& node) {
    kube::set_annotation(node, kube::fencing::phase_annotation, "fenced");
  });
  loop.run_for(10s);
  EXPECT_EQ(api.find("pods", "default/before"), nullptr);
  add_pod("after", -std::chrono::hours(1));
  loop.run_for(10s);
  EXPECT_NE(api.find("pods", "default/after"), nullptr);
}

}  // namespace
}  // namespace tripod::controllers
