// Limits of a pod as a whole, and in-place resize.

#include "firmware/kubelet/making/resources.h"
#include "firmware/kubelet/resize/allocation.h"
#include "tests/unit/firmware/kubelet/kubelet_fixture.h"

namespace tripod::kubelet {
namespace {

json::Value pod_with_spec(std::string_view spec) {
  return json::parse(std::format(R"({{"spec":{}}})", spec)).value();
}

TEST(PodResources, limits_of_the_pod_hold_for_its_containers) {
  const json::Value pod = pod_with_spec(R"({"resources":{"limits":{"cpu":"500m","memory":"32Mi"}},
      "containers":[{"name":"a"},{"name":"b","resources":{"limits":{"memory":"8Mi"}}}]})");
  const std::vector<Member> members = members_of(pod);
  const json::Value first = make_resources(pod, members[0].spec);
  EXPECT_EQ(json::get_int(first, "memory", "limit"), 32 << 20);
  EXPECT_EQ(json::get_int(first, "cpu", "quota"), 50'000);
  EXPECT_EQ(json::get_int(make_resources(pod, members[1].spec), "memory", "limit"), 8 << 20);
  EXPECT_EQ(pod_limits(pod, {}, {}).memory_bytes, 32U << 20);
  EXPECT_EQ(pod_limits(pod, {}, {}).cpu_quota_us, 50'000U);
}

TEST(PodResources, an_init_container_without_a_limit_has_none) {
  const json::Value pod = pod_with_spec(R"({"initContainers":[{"name":"a"}],
      "containers":[{"name":"b","resources":{"limits":{"memory":"8Mi"}}}]})");
  EXPECT_EQ(pod_limits(pod, {}, {}).memory_bytes, 0U);
}

TEST(PodResources, the_overhead_is_added_to_the_pods_cgroup) {
  const json::Value pod = pod_with_spec(R"({"overhead":{"cpu":"1","memory":"1Mi"},
      "containers":[{"name":"a","resources":{"limits":{"memory":"8Mi"}}}]})");
  const os::GroupLimits limits = pod_limits(pod, {}, {});
  EXPECT_EQ(limits.memory_bytes, 9U << 20);
  EXPECT_EQ(limits.cpu_shares, 1024U);
  EXPECT_EQ(limits.cpu_quota_us, 0U);
}

TEST(PodResources, requests_of_the_pod_protect_its_containers) {
  const json::Value pod = pod_with_spec(
      R"({"resources":{"requests":{"memory":"400"}},"containers":[{"name":"a"},{"name":"b"}]})");
  EXPECT_EQ(out_of_memory_score(pod, members_of(pod)[0].spec, 1000), 800);
}

TEST(PodResources, the_request_of_an_init_container_is_not_shared_out) {
  const json::Value pod = pod_with_spec(R"({"resources":{"requests":{"memory":"400"}},
      "initContainers":[{"name":"a","resources":{"requests":{"memory":"200"}}}],
      "containers":[{"name":"b"}]})");
  EXPECT_EQ(out_of_memory_score(pod, members_of(pod)[1].spec, 1000), 900);
}

struct ResizeTest : KubeletTest {
  void run_with(std::string_view name, std::string_view container) {
    pod(name, std::format(R"({{"containers":[{{"name":"c","image":"web",{}}}]}})", container));
    ASSERT_TRUE(becomes(name, "Running"));
  }
  void resize(std::string_view name, std::string_view resources) {
    api.modify("pods", std::format("default/{}", name), [&](json::Value& object) {
      json::set(json::ensure_array(object, {"spec", "containers"}).front(), {"resources"},
                json::parse(resources).value());
      json::set(object, {"metadata", "generation"}, json::Value(kube::generation_of(object) + 2));
    });
    loop.run_for(5s);
  }
  const json::Value& stored(std::string_view name) {
    return *api.find("pods", std::format("default/{}", name));
  }
  const json::Value& container(std::string_view name) {
    return json::get_array(stored(name), "status", "containerStatuses")->front();
  }
  /// "none" if the pod lacks the condition.
  std::string reason(std::string_view name, std::string_view type) {
    const json::Value* found = kube::condition(stored(name), type);
    return std::string(found != nullptr ? json::get_string(*found, "reason") : "none");
  }
  std::string reported(std::string_view name, std::string_view list, std::string_view resource) {
    return std::string(json::get_string(container(name), "resources", list, resource));
  }
  /// What the runtime was told last, if anything.
  std::string update_of(std::string_view name) {
    const std::string file = life->kubelet.commons().container_folder(id_of(name));
    const auto found = machine.files.find(file + "/resources.json");
    return found == machine.files.end() ? "" : found->second;
  }
  std::string id_of(std::string_view name) {
    return life->kubelet.find("default", name)->view().of("c").latest->id;
  }
  std::string processors(int share_percent) {
    return std::format(
        R"({{"requests":{{"cpu":"{}m"}}}})",
        life->kubelet.commons().machine.processors * 10 * static_cast<unsigned>(share_percent));
  }
};

TEST_F(ResizeTest, a_resize_is_reported_once_it_is_applied) {
  run_with("p", R"("resources":{"limits":{"memory":"100Mi"}})");
  const std::string group = life->kubelet.commons().group_of(stored("p")) + "/" + id_of("p");
  machine.group_uses[group] = {.memory_bytes = 40 << 20, .memory_max_bytes = 100 << 20};
  resize("p", R"({"limits":{"memory":"16Mi"}})");
  for (int start = 0; start < 2; ++start) {
    EXPECT_EQ(reason("p", resize_in_progress_condition), "Error");
    EXPECT_EQ(reported("p", "limits", "memory"), "100Mi");
    EXPECT_EQ(update_of("p"), "");
    kill_and_begin();
    loop.run_for(5s);
  }
  machine.group_uses[group].memory_bytes = 10 << 20;
  loop.run_for(5s);
  EXPECT_TRUE(update_of("p").contains(R"("limit":16777216)"));
  EXPECT_EQ(reported("p", "limits", "memory"), "16Mi");
  EXPECT_EQ(reason("p", resize_in_progress_condition), "none");
  EXPECT_EQ(machine.started, 1);
}

TEST_F(ResizeTest, more_than_the_node_has_is_never_allocated) {
  run_with("p", R"("resources":{"requests":{"cpu":"10m"}})");
  resize("p", processors(101));
  const auto expect_pending = [&] {
    loop.run_for(20s);
    EXPECT_EQ(reason("p", resize_pending_condition), "Infeasible");
    EXPECT_EQ(json::get_string(container("p"), "allocatedResources", "cpu"), "10m");
    EXPECT_EQ(reported("p", "requests", "cpu"), "10m");
  };
  expect_pending();
  kill_and_begin();
  expect_pending();
  cut_power();
  expect_pending();
  resize("p", R"({"requests":{"cpu":"10m"}})");
  EXPECT_EQ(reason("p", resize_pending_condition), "none");
}

TEST_F(ResizeTest, a_deferred_resize_gets_the_room_that_another_pod_leaves) {
  run_with("p", R"("resources":{"requests":{"cpu":"10m"}})");
  run_with("other", R"("resources":)" + processors(60));
  resize("p", processors(60));
  EXPECT_EQ(reason("p", resize_pending_condition), "Deferred");
  EXPECT_EQ(update_of("p"), "");
  remove("default/other");
  loop.run_for(10s);
  EXPECT_EQ(reason("p", resize_pending_condition), "none");
  EXPECT_NE(update_of("p"), "");
  EXPECT_NE(reported("p", "requests", "cpu"), "10m");
}

TEST_F(ResizeTest, the_resize_that_has_waited_longest_goes_first) {
  for (const char* name : {"a", "b", "large"}) run_with(name, R"("resources":)" + processors(1));
  for (const auto& [first, second] : {std::pair("a", "b"), std::pair("b", "a")}) {
    for (const char* name : {"large", first, second}) resize(name, processors(60));
    resize("large", processors(1));
    EXPECT_EQ(reason(first, resize_pending_condition), "none");
    EXPECT_EQ(reason(second, resize_pending_condition), "Deferred");
    for (const char* name : {second, first}) resize(name, processors(1));
  }
}

TEST_F(ResizeTest, a_restart_policy_restarts_the_container) {
  run_with("p", R"("resources":{"limits":{"cpu":"100m","memory":"10Mi"}},
      "resizePolicy":[{"resourceName":"memory","restartPolicy":"RestartContainer"}])");
  resize("p", R"({"limits":{"cpu":"200m","memory":"10Mi"}})");
  EXPECT_EQ(machine.started, 1);
  for (const char* memory : {"20Mi", "30Mi"}) {  // the second waits for no back-off
    resize("p", std::format(R"({{"limits":{{"cpu":"200m","memory":"{}"}}}})", memory));
    EXPECT_EQ(reported("p", "limits", "memory"), memory);
  }
  EXPECT_EQ(machine.started, 3);
}

TEST_F(ResizeTest, a_running_init_container_is_resized) {
  pod("p",
      R"({"initContainers":[{"name":"i","image":"web","resources":{"limits":{"cpu":"100m"}}}]})");
  loop.run_for(10s);
  api.modify("pods", "default/p", [](json::Value& object) {
    json::set(json::ensure_array(object, {"spec", "initContainers"}).front(),
              {"resources", "limits", "cpu"}, "200m");
  });
  loop.run_for(5s);
  const std::string folder = life->kubelet.commons().container_folder(
      life->kubelet.find("default", "p")->view().of("i").latest->id);
  EXPECT_TRUE(machine.files[folder + "/resources.json"].contains(R"("quota":20000)"));
  EXPECT_EQ(machine.started, 1);
}

}  // namespace
}  // namespace tripod::kubelet
