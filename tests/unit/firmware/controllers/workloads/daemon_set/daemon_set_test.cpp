#include "firmware/controllers/workloads/daemon_set/daemon_set.h"

#include "tests/unit/firmware/controllers/cluster.h"

namespace tripod::controllers {
namespace {

constexpr std::string_view key = "default/agent";

struct DaemonSetTest : ClusterTest {
  void SetUp() override {
    for (std::string_view node : {"node-1", "node-2", "node-3"}) add_node(node);
  }
  void make(std::string_view strategy = R"({"type":"RollingUpdate","rollingUpdate":{
              "maxUnavailable":1,"maxSurge":0}})",
            std::string_view selector = "{}") {
    api.put("daemonsets", parse(std::format(R"({{"metadata":{{"name":"agent",
      "namespace":"default"}},"spec":{{"revisionHistoryLimit":1,"updateStrategy":{},
      "selector":{{"matchLabels":{{"app":"agent"}}}},
      "template":{{"metadata":{{"labels":{{"app":"agent"}}}},"spec":{{"nodeSelector":{},
        "containers":[{{"name":"c","image":"agent:1"}}]}}}}}}}})",
                                            strategy, selector)));
  }
  void set_image(std::string_view image) {
    api.modify("daemonsets", key, [&](json::Value& object) {
      json::find(object, "spec", "template", "spec", "containers")
          ->as_array()[0]
          .as_object()["image"] = image;
    });
  }
  std::int64_t count(std::string_view field) { return status("daemonsets", key, field); }
  /// As kubectl rollout status decides it.
  bool rolled_out(std::int64_t nodes) {
    return count("observedGeneration") >= kube::generation_of(*api.find("daemonsets", key)) &&
           count("updatedNumberScheduled") == nodes && count("numberAvailable") == nodes &&
           api.list("pods").size() == static_cast<std::size_t>(nodes);
  }
  std::size_t alive_pods() {
    const auto pods = api.list("pods");
    return static_cast<std::size_t>(std::ranges::count_if(
        pods, [](const json::Value& pod) { return !kube::is_deleting(pod); }));
  }
  std::size_t ready_pods() {
    const auto pods = api.list("pods");
    return static_cast<std::size_t>(std::ranges::count_if(pods, [](const json::Value& pod) {
      return kube::is_pod_ready(pod) && !kube::is_deleting(pod);
    }));
  }
};

TEST_F(DaemonSetTest, keeps_its_template_in_the_bytes_that_clients_compare) {
  make();
  start();
  ASSERT_TRUE(settle([&] { return rolled_out(3); }));
  const auto revisions = api.list("controllerrevisions");
  ASSERT_EQ(revisions.size(), 1U);
  EXPECT_EQ(json::serialize(*json::find(revisions[0], "data")),
            R"({"spec":{"template":{"$patch":"replace",)"
            R"("metadata":{"labels":{"app":"agent"}},)"
            R"("spec":{"containers":[{"image":"agent:1","name":"c"}],"nodeSelector":{}}}}})");
}

TEST_F(DaemonSetTest, keeps_the_revision_and_the_pods_of_an_earlier_release) {
  make();
  start();
  ASSERT_TRUE(settle([&] { return rolled_out(3); }));
  const std::string kept = kube::key_of(api.list("controllerrevisions").front());
  api.modify("controllerrevisions", kept, [](json::Value& revision) {
    json::set(revision, {"data", "spec", "template", "metadata", "creationTimestamp"}, nullptr);
  });
  const std::vector<json::Value> pods = api.list("pods");
  EXPECT_FALSE(settle([&] { return api.list("pods") != pods; }, 30s));
  ASSERT_EQ(api.list("controllerrevisions").size(), 1U);
  EXPECT_NE(api.find("controllerrevisions", kept), nullptr);
}

TEST_F(DaemonSetTest, has_one_pod_on_each_node_and_follows_nodes) {
  make();
  start();
  ASSERT_TRUE(settle([&] { return rolled_out(3); }));
  std::set<std::string> nodes;
  for (const json::Value& pod : api.list("pods")) {
    nodes.emplace(json::get_string(pod, "spec", "nodeName"));
    EXPECT_EQ(json::get_array(pod, "spec", "tolerations")->size(), 6U);
  }
  EXPECT_EQ(nodes, (std::set<std::string>{"node-1", "node-2", "node-3"}));
  EXPECT_EQ(count("desiredNumberScheduled"), 3);
  EXPECT_EQ(count_events("SuccessfulCreate"), 3U);
  add_node("node-4");
  ASSERT_TRUE(settle([&] { return rolled_out(4); }));
}

TEST_F(DaemonSetTest, keeps_to_nodes_that_are_selected_and_tolerated) {
  add_node("node-4", R"({"disk":"fast"})");
  make(R"({"type":"RollingUpdate"})", R"({"disk":"fast"})");
  start();
  ASSERT_TRUE(settle([&] { return rolled_out(1); }));
  EXPECT_EQ(json::get_string(api.list("pods")[0], "spec", "nodeName"), "node-4");
  const auto taint = [&](std::string_view effect) {
    api.modify("nodes", "node-4", [&](json::Value& node) {
      json::set(node, {"spec", "taints"},
                json::Array{json::Object{{"key", "gone"}, {"effect", effect}}});
    });
  };
  taint("NoSchedule");  // what is there may stay
  ASSERT_TRUE(settle([&] { return count("numberMisscheduled") == 1; }));
  EXPECT_EQ(api.list("pods").size(), 1U);
  taint("NoExecute");
  ASSERT_TRUE(settle([&] { return api.list("pods").empty(); }));
}

TEST_F(DaemonSetTest, rolls_over_one_node_at_a_time_and_back) {
  make();
  start();
  ASSERT_TRUE(settle([&] { return rolled_out(3); }));
  set_image("agent:2");
  std::size_t fewest = 3;
  ASSERT_TRUE(settle([&] {
    fewest = std::min(fewest, ready_pods());
    return rolled_out(3);
  }));
  EXPECT_EQ(fewest, 2U);
  ASSERT_EQ(api.list("controllerrevisions").size(), 2U);
  set_image("agent:3");
  ASSERT_TRUE(settle([&] { return rolled_out(3); }));
  set_image("agent:2");  // the revision of that template becomes the newest
  ASSERT_TRUE(settle([&] { return rolled_out(3) && api.list("controllerrevisions").size() == 2; }));
  std::int64_t newest = 0;
  for (const json::Value& each : api.list("controllerrevisions"))
    newest = std::max(newest, json::get_int(each, "revision").value_or(0));
  EXPECT_EQ(newest, 4);
}

TEST_F(DaemonSetTest, surges_without_a_gap) {
  make(R"({"type":"RollingUpdate","rollingUpdate":{"maxUnavailable":0,"maxSurge":"34%"}})");
  start();
  ASSERT_TRUE(settle([&] { return rolled_out(3); }));
  set_image("agent:2");
  std::size_t fewest = 3;
  std::size_t most = 3;
  ASSERT_TRUE(settle([&] {
    fewest = std::min(fewest, ready_pods());
    most = std::max(most, alive_pods());
    return rolled_out(3);
  }));
  EXPECT_EQ(fewest, 3U);
  EXPECT_EQ(most, 5U);
}

TEST_F(DaemonSetTest, replaces_failed_pods_ever_more_slowly) {
  make();
  start();
  ASSERT_TRUE(settle([&] { return rolled_out(3); }));
  const auto fail_one = [&] {
    std::string pod;
    for (const json::Value& each : api.list("pods")) {
      if (json::get_string(each, "spec", "nodeName") == "node-1") pod = kube::key_of(each);
    }
    api.modify("pods", pod, [](json::Value& object) {
      json::set(object, {"status", "phase"}, "Failed");
      json::set(object, {"status", "conditions"}, json::Array());
    });
    const MonotonicTime begin = loop.now();
    EXPECT_TRUE(settle([&] { return !api.find("pods", pod) && rolled_out(3); }));
    return loop.now() - begin;
  };
  const Duration first = fail_one();
  EXPECT_LT(first, 500ms);
  const Duration second = fail_one();
  EXPECT_GT(second, 500ms);
  EXPECT_GT(fail_one(), second);
  EXPECT_EQ(count_events("FailedDaemonPod"), 3U);
}

TEST_F(DaemonSetTest, on_delete_updates_only_pods_that_somebody_deletes) {
  make(R"({"type":"OnDelete"})");
  start();
  ASSERT_TRUE(settle([&] { return rolled_out(3); }));
  set_image("agent:2");
  EXPECT_FALSE(settle([&] { return alive_pods() != 3; }, 20s));
  EXPECT_EQ(count("updatedNumberScheduled"), 0);
  api.remove("pods", kube::key_of(api.list("pods")[0]));
  EXPECT_TRUE(settle([&] { return count("updatedNumberScheduled") == 1; }));
}

}  // namespace
}  // namespace tripod::controllers
