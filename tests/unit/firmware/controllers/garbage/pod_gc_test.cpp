// Which finished pods stay in new clusters, and in those of earlier releases.

#include "firmware/controllers/garbage/pod_gc.h"

#include "firmware/kube/pods/finished_pods.h"
#include "tests/unit/firmware/controllers/cluster.h"

namespace tripod::controllers {
namespace {

struct FinishedPodsTest : ClusterTest {
  FinishedPodsTest() {
    config.terminated_pod_gc_threshold = 3;
    config.is_api_memory_short = &is_short;
  }

  /// A higher number is older, so that the order of the names is another.
  void add_pods(int count, std::string_view owner = "") {
    for (int i = 0; i < count; ++i) {
      json::Value pod = parse(std::format(
          R"({{"metadata":{{"name":"p{}","namespace":"default"{}}},"status":{{"phase":"Succeeded"}}}})",
          i, owner));
      json::set(pod, {"metadata", "creationTimestamp"},
                json::Value(to_rfc3339(loop.wall_now() - std::chrono::seconds(i))));
      api.put("pods", std::move(pod));
    }
  }
  std::string pods_left() {
    start("a", config);
    loop.run_for(90s);
    std::string names;
    for (const json::Value& pod : api.list("pods")) names += kube::name_of(pod);
    return names;
  }
  Task<bool> has_too_many() { co_return api.list("pods").size() > room; }

  std::size_t room = 100;  // for pods, in the API's memory
  std::function<Task<bool>()> is_short = [this] { return has_too_many(); };
  Config config = patient();
};

TEST_F(FinishedPodsTest, stay_in_an_older_cluster_while_there_is_room) {
  api.put("namespaces", parse(R"({"metadata":{"name":"kube-system"}})"));
  add_pods(6);
  EXPECT_EQ(pods_left(), "p0p1p2p3p4p5");
}

TEST_F(FinishedPodsTest, go_oldest_first_until_memory_is_no_longer_short) {
  add_pods(8);
  room = 5;
  EXPECT_EQ(pods_left(), "p0p1p2p3p4");
}

TEST_F(FinishedPodsTest, stay_up_to_the_threshold_however_short_memory_is) {
  add_pods(8);
  room = 0;
  EXPECT_EQ(pods_left(), "p0p1p2");
}

TEST_F(FinishedPodsTest, go_before_they_keep_their_owner_from_creating_pods) {
  add_pods(
      9,
      R"(,"ownerReferences":[{"apiVersion":"a.test/v1","kind":"Run","name":"a","uid":"1","controller":true}])");
  config.pod_memory_bytes_max = 8 * PodMemory::object_bytes_min;
  EXPECT_EQ(pods_left(), "p0p1p2p3p4p5p6");
}

TEST_F(FinishedPodsTest, go_beyond_the_limit_of_kubernetes) {
  is_short = []() -> Task<bool> { co_return false; };
  add_pods(12'502);
  start("a", config);
  ASSERT_TRUE(loop.run_until([&] { return !api.find("pods", "default/p12500"); }, 60s));
  loop.run_for(25s);
  EXPECT_EQ(api.list("pods").size(), 12'500U);
}

TEST_F(FinishedPodsTest, go_at_the_threshold_in_a_new_cluster) {
  json::Value marked = parse(R"({"metadata":{"name":"kube-system"}})");
  json::set(marked, {"metadata", "annotations", kube::finished_pods_annotation},
            json::Value("true"));
  api.put("namespaces", std::move(marked));
  add_pods(6);
  EXPECT_EQ(pods_left(), "p0p1p2");
}

TEST_F(FinishedPodsTest, go_at_a_threshold_that_the_owner_has_set) {
  config.is_pod_gc_threshold_set = true;
  add_pods(6);
  EXPECT_EQ(pods_left(), "p0p1p2");
}

TEST_F(FinishedPodsTest, all_stay_if_the_owner_says_so) {
  config.is_pod_gc_threshold_set = true;
  config.terminated_pod_gc_threshold = 0;
  add_pods(6);
  room = 0;
  EXPECT_EQ(pods_left(), "p0p1p2p3p4p5");
}

}  // namespace
}  // namespace tripod::controllers
