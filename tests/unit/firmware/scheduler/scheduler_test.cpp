#include "firmware/scheduler/scheduler.h"

#include <gtest/gtest.h>

#include "firmware/kube/client/objects.h"
#include "firmware/scheduler/place.h"
#include "firmware/scheduler/queue.h"
#include "tests/unit/firmware/scheduler/scheduler_fixture.h"

namespace tripod::scheduler {
namespace {

using namespace std::chrono_literals;

constexpr MonotonicTime start{100s};

TEST(Queue, gives_the_most_important_then_the_oldest) {
  Queue queue;
  queue.add("old", 0, start);
  queue.add("new", 0, start);
  queue.add("vip", 10, start);
  EXPECT_EQ(queue.pop(start), "vip");
  EXPECT_EQ(queue.pop(start), "old");
  EXPECT_EQ(queue.pop(start), "new");
  EXPECT_EQ(queue.pop(start), std::nullopt);
}

TEST(Queue, backs_off_longer_after_each_failure) {
  Queue queue;
  queue.add("a", 0, start);
  MonotonicTime now = start;
  for (auto wait : {1s, 2s, 4s, 8s, 10s, 10s}) {
    ASSERT_EQ(queue.pop(now), "a");
    queue.report_failure("a", now);
    EXPECT_EQ(queue.pop(now + wait - 1ms), std::nullopt);
    now += wait;
  }
}

TEST(Queue, unschedulable_waits_for_a_change_that_may_help_or_five_minutes) {
  Queue queue;
  queue.add("a", 0, start);
  ASSERT_EQ(queue.pop(start), "a");
  const Rejection rejection{.pod = std::make_shared<const PodInfo>(),
                            .plugins = Plugins(Plugin::dynamic_resources)};
  const kube::Store claims;
  queue.report_unschedulable("a", start, rejection);
  EXPECT_FALSE(queue.on_event({.causes = cause::csi_node}, {claims, {}}, start + 30s));
  EXPECT_EQ(queue.unschedulable(), 1U);
  EXPECT_EQ(queue.pop(start + 60s), std::nullopt);
  EXPECT_TRUE(queue.on_event({.causes = cause::slice}, {claims, {}}, start + 60s));
  ASSERT_EQ(queue.pop(start + 60s), "a");
  queue.report_unschedulable("a", start + 60s, rejection);
  EXPECT_EQ(queue.pop(start + 359s), std::nullopt);
  EXPECT_EQ(queue.pop(start + 360s), "a");
}

TEST(Queue, a_pod_that_may_fit_now_skips_its_backoff_when_no_other_waits) {
  Queue queue;
  const kube::Store claims;
  for (const std::string key : {"helped", "waits for its devices"}) {
    queue.add(key, 10, start);
    ASSERT_EQ(queue.pop(start), key);
    queue.report_unschedulable(key, start,
                               {.pod = std::make_shared<const PodInfo>(),
                                .plugins = Plugins(Plugin::dynamic_resources),
                                .has_node = key != "helped"});
  }
  ASSERT_TRUE(queue.on_event({.causes = cause::slice}, {claims, {}}, start));
  queue.add("new", 0, start);
  EXPECT_EQ(queue.pop(start), "new");
  EXPECT_EQ(queue.pop(start), "helped");
  queue.report_failure("helped", start);
  EXPECT_EQ(queue.pop(start), std::nullopt);
  EXPECT_EQ(queue.pop(start + 1s), "waits for its devices");
}

TEST(Queue, answers_about_a_pod_that_was_replaced_meanwhile_do_not_touch_the_new_one) {
  Queue queue;
  queue.add("a", 0, start);
  ASSERT_EQ(queue.pop(start), "a");
  queue.remove("a");
  queue.add("a", 0, start);
  queue.report_failure("a", start);
  queue.done("a");
  EXPECT_EQ(queue.pop(start), "a");
}

TEST(Place, is_the_same_for_the_same_seed_and_spreads_over_seeds) {
  Nodes nodes;
  for (const char* name : {"a", "b", "c"}) {
    nodes[name].read(parse(std::format(
        R"({{"metadata":{{"name":"{}"}},"status":{{"allocatable":{{"cpu":"1","memory":"1Gi",
        "pods":"10"}}}}}})",
        name)));
  }
  PodInfo pod =
      PodInfo::parse(parse(R"({"metadata":{"name":"p","uid":"u"},"spec":{"containers":[{}]}})"));
  std::set<std::string> chosen;
  for (std::uint64_t seed = 0; seed < 50; ++seed) {
    EXPECT_EQ(place(nodes, pod, seed).node, place(nodes, pod, seed).node);
    chosen.insert(place(nodes, pod, seed).node);
  }
  EXPECT_EQ(chosen.size(), 3U);
}

TEST(Place, reads_required_and_preferred_affinity) {
  Nodes nodes;
  for (const char* name : {"a", "b"}) {
    nodes[name].read(
        parse(std::format(R"({{"metadata":{{"name":"{0}","labels":{{"zone":"{0}","cores":"4"}}}},
      "status":{{"allocatable":{{"cpu":"1","memory":"1Gi","pods":"10"}}}}}})",
                          name)));
  }
  auto with = [](std::string_view affinity) {
    return PodInfo::parse(parse(std::format(
        R"({{"metadata":{{"name":"p","uid":"u"}},"spec":{{"affinity":{{"nodeAffinity":{}}},
        "containers":[{{}}]}}}})",
        affinity)));
  };
  EXPECT_EQ(
      place(nodes, with(R"({"requiredDuringSchedulingIgnoredDuringExecution":{"nodeSelectorTerms":[
    {"matchExpressions":[{"key":"zone","operator":"NotIn","values":["a"]},{"key":"cores",
        "operator":"Gt","values":["3"]}]}]}})"),
            1)
          .node,
      "b");
  EXPECT_EQ(
      place(nodes, with(R"({"requiredDuringSchedulingIgnoredDuringExecution":{"nodeSelectorTerms":[
    {"matchFields":[{"key":"metadata.name","operator":"In","values":["a"]}]}]}})"),
            1)
          .node,
      "a");
  EXPECT_EQ(
      place(nodes, with(R"({"requiredDuringSchedulingIgnoredDuringExecution":{"nodeSelectorTerms":[
    {"matchExpressions":[{"key":"cores","operator":"Lt","values":["4"]}]}]}})"),
            1)
          .node,
      "");
  EXPECT_EQ(place(nodes, with(R"({"preferredDuringSchedulingIgnoredDuringExecution":[
    {"weight":50,"preference":{"matchExpressions":[{"key":"zone","operator":"In","values":[
        "b"]}]}}]})"),
                  1)
                .node,
            "b");
}

TEST(Resources, counts_init_containers_sidecars_and_overhead) {
  Resources sum = requests_of(parse(R"({"spec":{"overhead":{"cpu":"50m"},
    "initContainers":[{"resources":{"requests":{"cpu":"100m"}},"restartPolicy":"Always"},
        {"resources":{"requests":{"cpu":"1","memory":"1Mi"}}}],
    "containers":[{"resources":{"requests":{"cpu":"300m","example.com/gpu":"2"}}},
        {"resources":{"requests":{"cpu":"0.2"}}}]}})"));
  EXPECT_EQ(sum.cpu_milli, 1150);
  EXPECT_EQ(sum.memory_bytes, 1 << 20);
  EXPECT_EQ(sum.extended["example.com/gpu"], 2);
}

TEST(Resources, of_the_pod_as_a_whole_count_instead_of_its_containers) {
  Resources sum = requests_of(parse(R"({"spec":{"overhead":{"cpu":"50m"},
    "resources":{"requests":{"cpu":"2"}},
    "containers":[{"resources":{"requests":{"cpu":"300m","memory":"1Mi"}}}]}})"));
  EXPECT_EQ(sum.cpu_milli, 2050);
  EXPECT_EQ(sum.memory_bytes, 1 << 20);
}

TEST(Resources, of_a_pod_that_is_resized_are_the_most_of_spec_and_status) {
  json::Value pod = parse(R"({"spec":{
    "initContainers":[{"name":"s","restartPolicy":"Always","resources":{"requests":{"cpu":"1"}}}],
    "containers":[{"name":"c","resources":{"requests":{"cpu":"8","memory":"1"}}}]},"status":{
    "initContainerStatuses":[{"name":"s","resources":{"requests":{"cpu":"2"}}}],
    "containerStatuses":[{"name":"c","allocatedResources":{"memory":"5"},
                          "resources":{"requests":{"cpu":"3","memory":"2"}}}]}})");
  const auto counted = [&pod] {
    json::Value cached = pod;
    prune_pod(cached);
    return requests_of(cached);
  };
  EXPECT_EQ(counted(), (Resources{10'000, 5, 0, {}}));
  json::set(pod, {"status", "conditions"},
            parse(R"([{"type":"PodResizePending","reason":"Infeasible"}])"));
  EXPECT_EQ(counted(), (Resources{5'000, 5, 0, {}}));
  json::set(pod, {"spec", "resources", "requests", "cpu"}, "20");
  json::set(pod, {"status", "resources", "requests", "cpu"}, "12");
  EXPECT_EQ(counted().cpu_milli, 12'000);
  json::erase(pod, {"status", "conditions"});
  EXPECT_EQ(counted().cpu_milli, 20'000);
}

TEST(PodInfo, holds_the_ports_of_sidecars_but_not_of_other_init_containers) {
  const PodInfo pod = PodInfo::parse(parse(R"({"spec":{"initContainers":[
    {"ports":[{"hostPort":1}]},{"restartPolicy":"Always","ports":[{"hostPort":2}]}]}})"));
  ASSERT_EQ(pod.host_ports.size(), 1U);
  EXPECT_EQ(pod.host_ports[0].port, 2);
}

TEST_F(SchedulerTest, gives_the_loop_to_others_between_many_attempts) {
  constexpr int count = 40;
  const auto count_bound = [&] {
    return std::ranges::count_if(api.list("pods"), [](const json::Value& one) {
      return json::find(one, "spec", "nodeName") != nullptr;
    });
  };
  for (int i = 0; i < count; ++i) pod(std::format("p{}", i), "1m");
  loop.run_for(std::chrono::seconds(30));
  node("n1", 4);
  std::ptrdiff_t bound_at_timer = count;
  const auto timer = loop.call_at(loop.now(), [&] { bound_at_timer = count_bound(); });
  loop.run_for(std::chrono::seconds(5));
  EXPECT_GT(bound_at_timer, 0);
  EXPECT_LT(bound_at_timer, count);
  EXPECT_EQ(count_bound(), count);
}

TEST_F(SchedulerTest, a_pod_that_shrinks_frees_its_room_when_the_kubelet_says_so) {
  node("node-1", 2);
  api.put("pods", parse(R"({"metadata":{"name":"old","namespace":"default"},"spec":{
    "nodeName":"node-1","containers":[{"name":"c","resources":{"requests":{"cpu":"1"}}}]},
    "status":{"containerStatuses":[{"name":"c","resources":{"requests":{"cpu":"2"}}}]}})"));
  pod("new", "1");
  loop.run_for(20s);
  ASSERT_EQ(where("new"), "");
  api.modify("pods", "default/old", [](json::Value& object) {
    json::set(json::ensure_array(object, {"status", "containerStatuses"})[0],
              {"resources", "requests", "cpu"}, "1");
  });
  ASSERT_TRUE(loop.run_until([&] { return where("new") == "node-1"; }, 15s));
}

TEST_F(SchedulerTest, a_pod_takes_the_room_that_was_made_for_it_though_there_is_more_elsewhere) {
  node("node-1", 1);
  node("node-2", 16);
  api.put("pods", parse(R"({"metadata":{"name":"vip","namespace":"default"},"spec":{"containers":[
    {"resources":{"requests":{"cpu":"1"}}}]},"status":{"nominatedNodeName":"node-1"}})"));
  ASSERT_TRUE(loop.run_until([&] { return where("vip") == "node-1"; }, 15s));
}

TEST_F(SchedulerTest, one_free_volume_goes_to_one_claim_and_the_other_waits_for_the_next) {
  node("node-1", 8);
  api.put("storageclasses", parse(R"({"metadata":{"name":"disks"},
    "provisioner":"kubernetes.io/no-provisioner","volumeBindingMode":"WaitForFirstConsumer"})"));
  const auto add_volume = [&](std::string_view name) {
    api.put("persistentvolumes", parse(std::format(R"({{"metadata":{{"name":"{}"}},
      "spec":{{"storageClassName":"disks"}},"status":{{"phase":"Available"}}}})",
                                                   name)));
  };
  const auto owner = [&](std::string_view name) {
    return json::get_string(*api.find("persistentvolumes", name), "spec", "claimRef", "name");
  };
  add_volume("one");
  for (std::string_view name : {"a", "b"}) {
    api.put("persistentvolumeclaims", parse(std::format(R"({{"metadata":{{"name":"{}",
      "namespace":"default"}},"spec":{{"storageClassName":"disks"}}}})",
                                                        name)));
    api.put("pods", parse(std::format(R"({{"metadata":{{"name":"{0}","namespace":"default"}},
      "spec":{{"volumes":[{{"persistentVolumeClaim":{{"claimName":"{0}"}}}}]}}}})",
                                      name)));
  }
  loop.run_for(20s);
  EXPECT_EQ(owner("one"), "a");
  ASSERT_EQ(events("FailedScheduling").size(), 1U);
  add_volume("two");
  ASSERT_TRUE(loop.run_until([&] { return owner("two") == "b"; }, 15s));
}

TEST(NodeInfo, has_room_for_as_many_pods_as_its_quantity_says) {
  NodeInfo node;
  node.read(parse(R"({"metadata":{"name":"a"},"status":{"allocatable":{"pods":"1k"}}})"));
  EXPECT_EQ(node.pods_max, 1000);
}

TEST_F(SchedulerTest, binds_pods_and_says_so) {
  node("node-1", 2);
  pod("web", "500m");
  ASSERT_TRUE(loop.run_until([&] { return where("web") == "node-1"; }, 10s));
  ASSERT_TRUE(loop.run_until([&] { return !events("Scheduled").empty(); }, 10s));
  EXPECT_EQ(events("Scheduled")[0], "Successfully assigned default/web to node-1");
  // Though the watch may tell of the node before the answer comes.
  EXPECT_TRUE(metrics.expose().contains(
      "scheduler_pod_scheduling_sli_duration_seconds_count{attempts=\"1\"} 1"));
}

TEST_F(SchedulerTest, never_overcommits_even_when_all_come_at_once) {
  node("node-1", 2);
  node("node-2", 2);
  for (int i = 0; i < 10; ++i) pod(std::format("p{}", i), "1");
  loop.run_for(20s);
  std::map<std::string, int> counts;
  for (int i = 0; i < 10; ++i) ++counts[where(std::format("p{}", i))];
  EXPECT_EQ(counts["node-1"], 2);
  EXPECT_EQ(counts["node-2"], 2);
  EXPECT_EQ(counts[""], 6);
}

TEST_F(SchedulerTest, explains_why_not_and_tries_again_when_a_node_comes) {
  node("node-1", 1);
  pod("big", "3");
  ASSERT_TRUE(loop.run_until([&] { return !events("FailedScheduling").empty(); }, 10s));
  EXPECT_EQ(events("FailedScheduling")[0],
            "0/1 nodes are available: 1 Insufficient cpu. preemption: 0/1 nodes are available: 1 "
            "Preemption is not helpful for scheduling.");
  loop.run_for(2s);
  const json::Value* condition = kube::condition(*api.find("pods", "default/big"), "PodScheduled");
  ASSERT_TRUE(condition);
  EXPECT_EQ(json::get_string(*condition, "status"), "False");
  EXPECT_EQ(json::get_string(*condition, "reason"), "Unschedulable");
  node("node-2", 4);
  ASSERT_TRUE(loop.run_until([&] { return where("big") == "node-2"; }, 15s));
}

TEST_F(SchedulerTest, freed_room_is_used) {
  node("node-1", 1);
  pod("first", "1");
  ASSERT_TRUE(loop.run_until([&] { return where("first") == "node-1"; }, 10s));
  pod("second", "1");
  loop.run_for(5s);
  EXPECT_EQ(where("second"), "");
  api.remove("pods", "default/first");
  ASSERT_TRUE(loop.run_until([&] { return where("second") == "node-1"; }, 15s));
}

TEST_F(SchedulerTest, a_pod_that_is_too_large_is_not_tried_again_while_small_ones_come_and_go) {
  node("node-1", 2);
  pod("big", "3");
  for (int i = 0; i < 5; ++i) {
    pod("small", "1");
    ASSERT_TRUE(loop.run_until([&] { return where("small") == "node-1"; }, 10s));
    api.remove("pods", "default/small");
    loop.run_for(15s);
  }
  EXPECT_TRUE(metrics.expose().contains("result=\"unschedulable\"} 1\n"));
}

TEST_F(SchedulerTest, room_that_was_kept_for_a_pod_is_used_when_that_pod_is_deleted) {
  node("node-1", 1);
  api.put("storageclasses", parse(R"({"metadata":{"name":"local"},"provisioner":"example.com/local",
    "volumeBindingMode":"WaitForFirstConsumer"})"));
  api.put("persistentvolumeclaims", parse(R"({"metadata":{"name":"data","namespace":"default"},
    "spec":{"storageClassName":"local"}})"));
  pod("db", "1");
  api.modify("pods", "default/db", [](json::Value& object) {
    json::set(object, {"spec", "volumes"},
              parse(R"([{"persistentVolumeClaim":{"claimName":"data"}}])"));
  });
  pod("web", "1");
  loop.run_for(20s);
  ASSERT_EQ(where("web"), "");
  api.remove("pods", "default/db");
  ASSERT_TRUE(loop.run_until([&] { return where("web") == "node-1"; }, 15s));
}

TEST_F(SchedulerTest, a_preemption_that_failed_is_tried_again) {
  node("node-1", 1);
  pod("low", "1");
  ASSERT_TRUE(loop.run_until([&] { return where("low") == "node-1"; }, 10s));
  int deletions = 0;
  api.intercept = [&](const http::RequestHead& head) {
    return head.method == "DELETE" && ++deletions == 1 ? 500 : 0;
  };
  api.put("pods", parse(R"({"metadata":{"name":"vip","namespace":"default"},"spec":{"priority":100,
    "containers":[{"name":"c","resources":{"requests":{"cpu":"1"}}}]}})"));
  ASSERT_TRUE(loop.run_until([&] { return !events("Preempted").empty(); }, 15s));
}

TEST_F(SchedulerTest, a_pod_whose_room_was_taken_preempts_elsewhere_once_its_victim_is_gone) {
  const auto put = [&](std::string_view name, int priority, std::string_view node_name) {
    api.put("pods",
            parse(std::format(R"({{"metadata":{{"name":"{}","namespace":"default"}},"spec":{{
      "priority":{},"nodeName":"{}","containers":[{{"resources":{{"requests":{{"cpu":"1"}}}}}}]}}}})",
                              name, priority, node_name)));
  };
  node("node-1", 1);
  node("node-2", 1);
  put("lowest", 0, "node-1");
  put("low", 1, "node-2");
  put("vip", 100, "");
  ASSERT_TRUE(loop.run_until([&] { return events("Preempted").size() == 1; }, 10s));
  put("highest", 200, "node-1");
  loop.run_for(20s);
  api.remove("pods", "default/lowest");
  ASSERT_TRUE(loop.run_until([&] { return events("Preempted").size() == 2; }, 15s));
}

TEST_F(SchedulerTest, a_pod_follows_the_one_that_it_wants_to_be_with) {
  node("node-1", 1);
  node("node-2", 1);
  api.put("pods", parse(R"({"metadata":{"name":"proxy","namespace":"default"},"spec":{"containers":
      [{"name":"c"}],"affinity":{"podAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":
      [{"topologyKey":"kubernetes.io/hostname","labelSelector":{"matchLabels":{"app":"agent"}}}]}}}})"));
  ASSERT_TRUE(loop.run_until([&] { return !events("FailedScheduling").empty(); }, 10s));
  api.put("pods", parse(R"({"metadata":{"name":"agent","namespace":"default",
      "labels":{"app":"agent"}},"spec":{"containers":[{"name":"c"}]}})"));
  ASSERT_TRUE(loop.run_until([&] { return !where("proxy").empty(); }, 15s));
  EXPECT_EQ(where("proxy"), where("agent"));
}

TEST_F(SchedulerTest, an_important_pod_gets_the_room_of_others) {
  node("node-1", 2);
  pod("low", "1");
  pod("lower", "1");
  ASSERT_TRUE(
      loop.run_until([&] { return where("low") == "node-1" && where("lower") == "node-1"; }, 10s));
  api.put("pods", parse(R"({"metadata":{"name":"vip","namespace":"default"},"spec":{"priority":100,
    "containers":[{"name":"c","resources":{"requests":{"cpu":"1"}}}]}})"));
  ASSERT_TRUE(loop.run_until([&] { return events("Preempted").size() == 1; }, 10s));
  const json::Value& vip = *api.find("pods", "default/vip");
  EXPECT_EQ(json::get_string(vip, "status", "nominatedNodeName"), "node-1");
  for (const json::Value& each : api.list("pods")) {
    if (kube::is_deleting(each)) api.remove("pods", kube::key_of(each));
  }
  ASSERT_TRUE(loop.run_until([&] { return where("vip") == "node-1"; }, 20s));
}

TEST_F(SchedulerTest, a_pod_waits_for_its_volume_and_decides_where_it_is) {
  node("node-1", 2);
  api.put("storageclasses", parse(R"({"metadata":{"name":"local"},"provisioner":"example.com/local",
    "volumeBindingMode":"WaitForFirstConsumer"})"));
  api.put("pods",
          parse(R"({"metadata":{"name":"db","namespace":"default"},"spec":{"containers":[{}],
    "volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"data"}}]}})"));
  ASSERT_TRUE(loop.run_until([&] { return !events("FailedScheduling").empty(); }, 10s));
  EXPECT_TRUE(events("FailedScheduling")[0].starts_with(
      "0/1 nodes are available: persistentvolumeclaim \"data\" not found."));
  api.put("persistentvolumeclaims", parse(R"({"metadata":{"name":"data","namespace":"default"},
    "spec":{"storageClassName":"local"}})"));
  constexpr std::string_view claim = "default/data";
  ASSERT_TRUE(loop.run_until(
      [&] {
        return kube::annotation(*api.find("persistentvolumeclaims", claim),
                                "volume.kubernetes.io/selected-node") == "node-1";
      },
      20s));
  EXPECT_EQ(where("db"), "");
  api.put("persistentvolumes", parse(R"({"metadata":{"name":"disk"}})"));
  api.modify("persistentvolumeclaims", claim, [](json::Value& object) {
    json::set(object, {"spec", "volumeName"}, "disk");
    kube::set_annotation(object, "pv.kubernetes.io/bind-completed", "yes");
  });
  ASSERT_TRUE(loop.run_until([&] { return where("db") == "node-1"; }, 20s));
}

TEST_F(SchedulerTest, nobody_takes_the_room_of_a_pod_that_waits_for_its_volume) {
  node("node-1", 1);
  api.put("storageclasses", parse(R"({"metadata":{"name":"local"},"provisioner":"example.com/local",
    "volumeBindingMode":"WaitForFirstConsumer"})"));
  api.put("persistentvolumeclaims", parse(R"({"metadata":{"name":"data","namespace":"default"},
    "spec":{"storageClassName":"local"}})"));
  api.put("pods", parse(R"({"metadata":{"name":"db","namespace":"default"},"spec":{"containers":[
    {"resources":{"requests":{"cpu":"1"}}}],
    "volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"data"}}]}})"));
  constexpr std::string_view claim = "default/data";
  ASSERT_TRUE(loop.run_until(
      [&] {
        return !kube::annotation(*api.find("persistentvolumeclaims", claim),
                                 "volume.kubernetes.io/selected-node")
                    .empty();
      },
      20s));
  // Also when the node shrinks for a while, and the retry after five minutes comes meanwhile.
  const auto resize_node = [&](const char* cpu) {
    api.modify("nodes", "node-1", [cpu](json::Value& object) {
      json::set(object, {"status", "allocatable", "cpu"}, cpu);
    });
  };
  resize_node("500m");
  pod("web", "500m");
  loop.run_for(400s);
  EXPECT_EQ(where("web"), "");
  resize_node("1");
  api.put("persistentvolumes", parse(R"({"metadata":{"name":"disk"}})"));
  api.modify("persistentvolumeclaims", claim, [](json::Value& object) {
    json::set(object, {"spec", "volumeName"}, "disk");
    kube::set_annotation(object, "pv.kubernetes.io/bind-completed", "yes");
  });
  ASSERT_TRUE(loop.run_until([&] { return where("db") == "node-1"; }, 20s));
}

TEST_F(SchedulerTest, a_new_volume_goes_where_its_driver_has_room) {
  node("node-1", 8);
  node("node-2", 1);
  api.put("csidrivers", parse(R"({"metadata":{"name":"lvm"},"spec":{"storageCapacity":true}})"));
  api.put("storageclasses", parse(R"({"metadata":{"name":"local"},"provisioner":"lvm",
    "volumeBindingMode":"WaitForFirstConsumer"})"));
  api.put("persistentvolumeclaims", parse(R"({"metadata":{"name":"data","namespace":"default"},
    "spec":{"storageClassName":"local","resources":{"requests":{"storage":"5Gi"}}}})"));
  const auto room = [&](std::string_view name, std::string_view largest) {
    api.put("csistoragecapacities", parse(std::format(R"({{"metadata":{{"name":"{0}",
      "namespace":"default"}},"storageClassName":"local","capacity":"1Ti","maximumVolumeSize":"{1}",
      "nodeTopology":{{"matchLabels":{{"kubernetes.io/hostname":"{0}"}}}}}})",
                                                      name, largest)));
  };
  room("node-1", "4Gi");
  api.put("pods",
          parse(R"({"metadata":{"name":"db","namespace":"default"},"spec":{"containers":[{}],
    "volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"data"}}]}})"));
  ASSERT_TRUE(loop.run_until([&] { return !events("FailedScheduling").empty(); }, 10s));
  EXPECT_TRUE(events("FailedScheduling")[0].contains("2 node(s) did not have enough free storage"));
  room("node-2", "5Gi");
  ASSERT_TRUE(loop.run_until(
      [&] {
        return kube::annotation(*api.find("persistentvolumeclaims", "default/data"),
                                "volume.kubernetes.io/selected-node") == "node-2";
      },
      15s));
}

TEST_F(SchedulerTest, a_new_leader_keeps_the_room_that_was_made_for_a_pod) {
  node("node-1", 2);
  api.put("pods", parse(R"({"metadata":{"name":"victim","namespace":"default",
    "deletionTimestamp":"2026-01-01T00:00:00Z"},
    "spec":{"nodeName":"node-1","containers":[{"resources":{"requests":{"cpu":"1"}}}]}})"));
  api.put("pods", parse(R"({"metadata":{"name":"vip","namespace":"default"},"spec":{"priority":100,
    "containers":[{"resources":{"requests":{"cpu":"2"}}}]},
    "status":{"nominatedNodeName":"node-1"}})"));
  pod("small", "1");
  loop.run_for(20s);
  EXPECT_EQ(where("small"), "");
  EXPECT_TRUE(events("Preempted").empty());
  api.remove("pods", "default/victim");
  ASSERT_TRUE(loop.run_until([&] { return where("vip") == "node-1"; }, 15s));
}

TEST_F(SchedulerTest, the_replacement_of_a_victim_of_anti_affinity_does_not_take_the_node_back) {
  node("node-1", 2);
  api.modify("nodes", "node-1", [](json::Value& object) { kube::set_label(object, "host", "1"); });
  api.put("pods", parse(R"({"metadata":{"name":"victim","namespace":"default",
    "labels":{"app":"noisy"},"deletionTimestamp":"2026-01-01T00:00:00Z"},
    "spec":{"nodeName":"node-1"}})"));
  api.put("pods", parse(R"({"metadata":{"name":"vip","namespace":"default"},"spec":{"priority":100,
    "affinity":{"podAntiAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":[
      {"topologyKey":"host","labelSelector":{"matchLabels":{"app":"noisy"}}}]}}},
    "status":{"nominatedNodeName":"node-1"}})"));
  api.put("pods", parse(R"({"metadata":{"name":"replacement","namespace":"default",
    "labels":{"app":"noisy"}},"spec":{}})"));
  loop.run_for(20s);
  EXPECT_EQ(where("replacement"), "");
  api.remove("pods", "default/vip");
  ASSERT_TRUE(loop.run_until([&] { return where("replacement") == "node-1"; }, 15s));
}

TEST_F(SchedulerTest, pods_that_shun_each_other_get_their_volumes_on_different_nodes) {
  constexpr int count = 6;
  api.put("storageclasses", parse(R"({"metadata":{"name":"local"},"provisioner":"example.com/local",
    "volumeBindingMode":"WaitForFirstConsumer"})"));
  for (int i = 0; i < count; ++i) {
    const std::string name = std::format("node-{}", i);
    node(name, 8);
    api.modify("nodes", name, [&](json::Value& object) {
      json::set(object, {"metadata", "labels", "kubernetes.io/hostname"}, json::Value(name));
    });
  }
  for (int i = 0; i < count; ++i) {
    api.put("persistentvolumeclaims", parse(std::format(R"({{"metadata":{{"name":"data-{}",
      "namespace":"default"}},"spec":{{"storageClassName":"local"}}}})",
                                                        i)));
    api.put("pods", parse(std::format(R"({{"metadata":{{"name":"db-{0}","namespace":"default",
      "labels":{{"app":"db"}}}},"spec":{{"containers":[{{}}],
      "volumes":[{{"name":"v","persistentVolumeClaim":{{"claimName":"data-{0}"}}}}],
      "affinity":{{"podAntiAffinity":{{"requiredDuringSchedulingIgnoredDuringExecution":[{{
      "labelSelector":{{"matchLabels":{{"app":"db"}}}},
      "topologyKey":"kubernetes.io/hostname"}}]}}}}}}}})",
                                      i)));
  }
  loop.run_for(20s);
  std::set<std::string> chosen;
  for (const json::Value& claim : api.list("persistentvolumeclaims"))
    chosen.emplace(kube::annotation(claim, "volume.kubernetes.io/selected-node"));
  EXPECT_FALSE(chosen.contains(""));
  EXPECT_EQ(chosen.size(), count);
}

TEST_F(SchedulerTest, a_node_takes_no_more_volumes_than_its_driver_allows) {
  node("node-1", 8);
  api.put("csinodes", parse(R"({"metadata":{"name":"node-1"},"spec":{"drivers":[
    {"name":"csi.example.com","nodeID":"1","allocatable":{"count":2}}]}})"));
  const auto with_volume = [&](std::string_view pod_name, std::string_view disk) {
    if (!api.find("persistentvolumes", disk)) {
      api.put("persistentvolumes", parse(std::format(R"({{"metadata":{{"name":"{0}"}},
        "spec":{{"csi":{{"driver":"csi.example.com","volumeHandle":"{0}"}}}}}})",
                                                     disk)));
      api.put("persistentvolumeclaims", parse(std::format(R"({{"metadata":{{"name":"{0}",
        "namespace":"default","annotations":{{"pv.kubernetes.io/bind-completed":"yes"}}}},
        "spec":{{"volumeName":"{0}"}}}})",
                                                          disk)));
    }
    api.put("pods", parse(std::format(R"({{"metadata":{{"name":"{}","namespace":"default"}},
      "spec":{{"containers":[{{}}],"volumes":[{{"name":"v","persistentVolumeClaim":{{
      "claimName":"{}"}}}}]}}}})",
                                      pod_name, disk)));
  };
  with_volume("a", "one");
  with_volume("b", "two");
  ASSERT_TRUE(loop.run_until([&] { return !where("a").empty() && !where("b").empty(); }, 10s));
  with_volume("c", "three");
  ASSERT_TRUE(loop.run_until([&] { return !events("FailedScheduling").empty(); }, 10s));
  EXPECT_TRUE(events("FailedScheduling")[0].contains("1 node(s) exceed max volume count"));
  with_volume("d", "two");  // is there already
  ASSERT_TRUE(loop.run_until([&] { return where("d") == "node-1"; }, 10s));
}

TEST_F(SchedulerTest, a_claim_for_one_pod_is_used_by_one_pod_of_all_nodes) {
  node("node-1", 8);
  node("node-2", 8);
  api.put("persistentvolumes", parse(R"({"metadata":{"name":"disk"}})"));
  api.put("persistentvolumeclaims", parse(R"({"metadata":{"name":"data","namespace":"default",
    "annotations":{"pv.kubernetes.io/bind-completed":"yes"}},
    "spec":{"volumeName":"disk","accessModes":["ReadWriteOncePod"]}})"));
  for (std::string_view name : {"a", "b"}) {
    api.put("pods",
            parse(std::format(R"({{"metadata":{{"name":"{}","namespace":"default"}},"spec":{{
      "containers":[{{}}],"volumes":[{{"name":"v","persistentVolumeClaim":{{"claimName":"data"}}}}]
      }}}})",
                              name)));
  }
  loop.run_for(10s);
  EXPECT_NE(where("a").empty(), where("b").empty());
}

TEST_F(SchedulerTest, failed_and_lost_bindings_are_tried_again) {
  node("node-1", 4);
  int calls = 0;
  api.intercept = [&](const http::RequestHead& head) {
    return head.path.ends_with("/binding") && ++calls == 1 ? 500 : 0;
  };
  int lost = 0;
  api.lose_answer = [&](const http::RequestHead& head) {
    return head.path.ends_with("/binding") && ++lost == 1;
  };
  pod("a", "1");
  pod("b", "1");
  ASSERT_TRUE(
      loop.run_until([&] { return where("a") == "node-1" && where("b") == "node-1"; }, 30s));
}

TEST_F(SchedulerTest, leaves_gated_and_foreign_pods_alone) {
  node("node-1", 4);
  api.put("pods",
          parse(
              R"({"metadata":{"name":"gated","namespace":"default"},"spec":{"schedulingGates":[
        {"name":"x"}],"containers":[{}]}})"));
  api.put(
      "pods",
      parse(
          R"({"metadata":{"name":"foreign","namespace":"default"},"spec":{"schedulerName":"mine",
        "containers":[{}]}})"));
  loop.run_for(5s);
  EXPECT_EQ(where("gated") + where("foreign"), "");
  api.modify("pods", "default/gated",
             [](json::Value& object) { json::erase(object, {"spec", "schedulingGates"}); });
  ASSERT_TRUE(loop.run_until([&] { return where("gated") == "node-1"; }, 10s));
}

/// Nodes in zones of their names. A pod with the label app=web runs on "a", and "b" has a taint.
Nodes two_zones(std::string_view namespace_of_resident) {
  Nodes nodes;
  for (const char* name : {"a", "b"}) {
    nodes[name].read(parse(std::format(R"({{"metadata":{{"name":"{0}","labels":{{"zone":"{0}"}}}},
      "status":{{"allocatable":{{"cpu":"1","memory":"1Gi","pods":"10"}}}}}})",
                                       name)));
  }
  nodes["b"].taints.push_back({"reserved", "", "NoSchedule"});
  json::Value resident = parse(R"({"metadata":{"name":"resident","labels":{"app":"web"}}})");
  json::set(resident, {"metadata", "namespace"}, json::Value(namespace_of_resident));
  nodes["a"].place(std::make_shared<const PodInfo>(PodInfo::parse(resident)));
  return nodes;
}

TEST(Place, pod_affinity_looks_in_the_namespaces_that_it_names_or_selects) {
  const Nodes nodes = two_zones("other");
  const json::Value labels = parse(R"({"team":"x"})");
  const NamespaceLabels labels_of = [&labels](std::string_view) { return &labels; };
  const auto node_for = [&](std::string_view more) {
    json::Value term =
        parse(R"({"topologyKey":"zone","labelSelector":{"matchLabels":{"app":"web"}}})");
    json::merge_over(term, parse(more));
    json::Value pod = parse(R"({"metadata":{"name":"p","namespace":"default"}})");
    json::ensure_array(
        pod, {"spec", "affinity", "podAffinity", "requiredDuringSchedulingIgnoredDuringExecution"})
        .push_back(term);
    return place(nodes, PodInfo::parse(pod), 1, {.namespaces = labels_of}).node;
  };
  EXPECT_EQ(node_for("{}"), "");
  EXPECT_EQ(node_for(R"({"namespaces":["other"]})"), "a");
  EXPECT_EQ(node_for(R"({"namespaceSelector":{"matchLabels":{"team":"x"}}})"), "a");
  EXPECT_EQ(node_for(R"({"namespaceSelector":{"matchLabels":{"team":"y"}}})"), "");
}

TEST(Place, a_spread_constraint_says_which_domains_and_pods_count) {
  const Nodes nodes = two_zones("default");
  const auto node_for = [&](std::string_view more, std::string_view node_selector = "{}") {
    json::Value constraint = parse(R"({"maxSkew":1,"topologyKey":"zone",
      "whenUnsatisfiable":"DoNotSchedule","labelSelector":{"matchLabels":{"app":"web"}}})");
    json::merge_over(constraint, parse(more));
    json::Value pod = parse(R"({"metadata":{"name":"p","namespace":"default",
      "labels":{"app":"web","hash":"2"}}})");
    json::set(pod, {"spec", "nodeSelector"}, parse(node_selector));
    json::ensure_array(pod, {"spec", "topologySpreadConstraints"}).push_back(constraint);
    return place(nodes, PodInfo::parse(pod), 1).node;
  };
  EXPECT_EQ(node_for(R"({"nodeTaintsPolicy":"Ignore"})"), "") << "the empty zone counts";
  EXPECT_EQ(node_for(R"({"nodeTaintsPolicy":"Honor"})"), "a");
  EXPECT_EQ(node_for(R"({"nodeTaintsPolicy":"Honor","minDomains":2})"), "");
  EXPECT_EQ(node_for(R"({"nodeAffinityPolicy":"Ignore"})", R"({"zone":"a"})"), "");
  EXPECT_EQ(node_for(R"({"nodeAffinityPolicy":"Honor"})", R"({"zone":"a"})"), "a");
  EXPECT_EQ(node_for(R"({"matchLabelKeys":["hash"]})"), "a");
}

TEST_F(SchedulerTest, a_pod_waits_for_a_node_that_declares_its_features) {
  node("node-1", 1);
  api.put("pods", parse(R"({"metadata":{"name":"a","namespace":"default"},"spec":{"containers":[
      {"name":"c","restartPolicyRules":[{"action":"RestartAllContainers"}]}]}})"));
  loop.run_for(30s);
  ASSERT_FALSE(events("FailedScheduling").empty());
  EXPECT_TRUE(events("FailedScheduling").back().contains("didn't match Pod's required features"));
  api.modify("nodes", "node-1", [](json::Value& object) {
    json::set(object, {"status", "declaredFeatures"},
              json::Array{"RestartAllContainersOnContainerExits"});
  });
  EXPECT_TRUE(loop.run_until([&] { return where("a") == "node-1"; }, 15s));
}

}  // namespace
}  // namespace tripod::scheduler
