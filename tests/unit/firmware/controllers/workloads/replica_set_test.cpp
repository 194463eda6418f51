#include "firmware/controllers/workloads/replica_set.h"

#include "firmware/controllers/ownership/names.h"
#include "firmware/controllers/workloads/pod_ranking.h"
#include "tests/unit/firmware/controllers/cluster.h"

namespace tripod::controllers {
namespace {

struct ReplicaSetTest : ClusterTest {
  void make(int replicas, std::string_view name = "web") {
    api.put("replicasets", parse(std::format(R"({{"metadata":{{"name":"{}","namespace":"default"}},
      "spec":{{"replicas":{},"selector":{{"matchLabels":{{"app":"web"}}}},
      "template":{{"metadata":{{"labels":{{"app":"web"}}}},"spec":{{"containers":[{{"name":"c",
        "image":"nginx"}}]}}}}}}}})",
                                             name, replicas)));
  }
  void scale(int replicas) {
    api.modify("replicasets", "default/web", [&](json::Value& set) {
      json::set(set, {"spec", "replicas"}, json::Value(replicas));
    });
  }
  std::string uid() { return std::string(kube::uid_of(*api.find("replicasets", "default/web"))); }
};

TEST_F(ReplicaSetTest, makes_pods_and_reports_them) {
  make(3);
  start();
  ASSERT_TRUE(
      settle([&] { return status("replicasets", "default/web", "availableReplicas") == 3; }));
  EXPECT_EQ(api.list("pods").size(), 3U);
  EXPECT_EQ(status("replicasets", "default/web", "replicas"), 3);
  EXPECT_EQ(status("replicasets", "default/web", "fullyLabeledReplicas"), 3);
  EXPECT_EQ(status("replicasets", "default/web", "observedGeneration"), 1);
  EXPECT_EQ(count_events("SuccessfulCreate"), 3U);
  const json::Value pod = api.list("pods")[0];
  EXPECT_EQ(json::get_string(pod, "metadata", "generateName"), "web-");
  EXPECT_EQ(kube::controller_of(pod)->kind, "ReplicaSet");
  EXPECT_TRUE(kube::controller_of(pod)->block_owner_deletion);
  EXPECT_EQ(api.most_pods[uid()], 3);
}

TEST_F(ReplicaSetTest, does_not_count_a_pod_of_another_namespace_that_names_it_as_owner) {
  make(1);
  // The garbage collector leaves a reference to an unknown kind alone.
  api.put("pods", parse(std::format(R"({{"metadata":{{"name":"x","namespace":"tenant",
      "labels":{{"app":"web"}},"ownerReferences":[{{"apiVersion":"a.b/v1","kind":"Unknown",
      "name":"web","uid":"{}","controller":true}}]}},"spec":{{"containers":[{{"name":"c"}}]}}}})",
                                    uid())));
  start();
  ASSERT_TRUE(settle([&] { return status("replicasets", "default/web", "readyReplicas") == 1; }));
  EXPECT_EQ(api.list("pods").size(), 2U);
}

TEST_F(ReplicaSetTest, replaces_deleted_pods_and_scales_both_ways) {
  make(2);
  start();
  ASSERT_TRUE(settle([&] { return status("replicasets", "default/web", "readyReplicas") == 2; }));
  const std::string victim = kube::key_of(api.list("pods")[0]);
  api.remove("pods", victim);
  ASSERT_TRUE(settle([&] {
    return api.list("pods").size() == 2 &&
           status("replicasets", "default/web", "readyReplicas") == 2;
  }));
  scale(5);
  ASSERT_TRUE(settle([&] { return status("replicasets", "default/web", "readyReplicas") == 5; }));
  scale(1);
  ASSERT_TRUE(settle([&] {
    return status("replicasets", "default/web", "replicas") == 1 && api.list("pods").size() == 1;
  }));
  EXPECT_EQ(api.most_pods[uid()], 5);
}

TEST_F(ReplicaSetTest, counts_the_pods_that_are_being_deleted) {
  make(3);
  start();
  const auto terminating = [&] {
    return status("replicasets", "default/web", "terminatingReplicas");
  };
  ASSERT_TRUE(settle([&] { return status("replicasets", "default/web", "readyReplicas") == 3; }));
  scale(1);
  loop.run_for(5s);  // no kubelet ends them
  EXPECT_EQ(terminating(), 2);
  EXPECT_TRUE(settle([&] { return terminating() == 0; }));
}

TEST_F(ReplicaSetTest, names_of_deleted_pods_do_not_come_back) {
  make(3);
  start();
  std::set<std::string> seen;
  const auto meet = [&](std::size_t count) {
    ASSERT_TRUE(settle([&] { return api.list("pods").size() == count; }));
    for (const json::Value& pod : api.list("pods")) {
      EXPECT_TRUE(seen.insert(std::string(kube::name_of(pod))).second) << kube::name_of(pod);
    }
  };
  meet(3);
  for (int round = 0; round < 3; ++round) {
    for (const json::Value& pod : api.list("pods")) api.remove("pods", kube::key_of(pod));
    meet(3);
  }
  scale(0);
  meet(0);
  scale(4);
  meet(4);
}

TEST(GoneNames, keeps_the_latest) {
  GoneNames gone;
  for (std::size_t i = 0; i <= GoneNames::count_max; ++i) gone.add(std::format("default/p-{}", i));
  EXPECT_FALSE(gone.contains("default/p-0"));
  EXPECT_TRUE(gone.contains("default/p-1"));
  EXPECT_TRUE(gone.contains(std::format("default/p-{}", GoneNames::count_max)));
}

TEST_F(ReplicaSetTest, adopts_matching_orphans_and_releases_relabelled_pods) {
  api.put("pods", parse(R"({"metadata":{"name":"lone","namespace":"default","labels":{"app":"web"}},
    "spec":{"containers":[{"name":"c","image":"nginx"}]}})"));
  make(2);
  start();
  ASSERT_TRUE(settle([&] { return status("replicasets", "default/web", "readyReplicas") == 2; }));
  EXPECT_EQ(api.list("pods").size(), 2U);
  EXPECT_EQ(kube::controller_uid(*api.find("pods", "default/lone")), uid());
  api.modify("pods", "default/lone",
             [](json::Value& pod) { kube::set_label(pod, "app", "other"); });
  ASSERT_TRUE(settle([&] {
    return api.list("pods").size() == 3 &&
           kube::controller_uid(*api.find("pods", "default/lone")).empty();
  }));
}

TEST_F(ReplicaSetTest, reports_refused_creations_and_recovers) {
  make(2);
  bool refuse = true;
  api.intercept = [&](const http::RequestHead& head) {
    return refuse && head.method == "POST" && head.path.ends_with("/pods") ? 403 : 0;
  };
  start();
  auto failed = [&] {
    return kube::condition(*api.find("replicasets", "default/web"), "ReplicaFailure") != nullptr;
  };
  ASSERT_TRUE(settle(failed));
  EXPECT_GT(count_events("FailedCreate"), 0U);
  refuse = false;
  ASSERT_TRUE(settle(
      [&] { return status("replicasets", "default/web", "readyReplicas") == 2 && !failed(); },
      120s));
}

TEST_F(ReplicaSetTest, lost_answers_do_not_make_pods_twice) {
  make(20);
  // The pod is made, but its answer is lost.
  int posts = 0;
  api.lose_answer = [&](const http::RequestHead& head) {
    return head.method == "POST" && head.path.ends_with("/pods") && ++posts % 3 == 0;
  };
  start();
  ASSERT_TRUE(
      settle([&] { return status("replicasets", "default/web", "readyReplicas") == 20; }, 300s));
  EXPECT_EQ(api.most_pods[uid()], 20);
}

TEST_F(ReplicaSetTest, change_of_leader_during_creation_makes_no_pod_too_many) {
  make(200);
  start("a");
  start("b");
  loop.run_until([&] { return api.list("pods").size() > 5; }, 60s);
  ManagerBoard& first = *boards[boards[0]->manager.elector().leading() ? 0 : 1];
  first.scope.cancel();
  ASSERT_TRUE(
      settle([&] { return status("replicasets", "default/web", "readyReplicas") == 200; }, 300s));
  EXPECT_EQ(api.most_pods[uid()], 200);
}

TEST_F(ReplicaSetTest, two_leaders_with_the_same_view_choose_the_same_names) {
  make(3);
  auto set = std::make_shared<const json::Value>(*api.find("replicasets", "default/web"));
  ReplicaView view{.resource = kube::resources::replica_sets,
                   .owner = set,
                   .candidates = {},
                   .related = {},
                   .name_taken = [](const std::string&) { return false; }};
  Decision one = reconcile_replicas(view, loop.wall_now());
  Decision two = reconcile_replicas(view, loop.wall_now());
  ASSERT_EQ(one.writes.size(), two.writes.size());
  for (std::size_t i = 0; i < one.writes.size(); ++i)
    EXPECT_EQ(one.writes[i].name, two.writes[i].name);
}

TEST(PodRanking, prefers_pods_that_matter_least) {
  const WallTime now{std::chrono::seconds(1'790'000'000)};
  auto pod = [&](std::string_view name, std::string_view node, bool ready, int cost) {
    json::Value value = json::Object();
    json::set(value, {"metadata", "name"}, json::Value(name));
    json::set(value, {"spec", "nodeName"}, json::Value(node));
    json::set(value, {"status", "phase"}, json::Value("Running"));
    kube::set_condition(value, {"Ready", ready ? "True" : "False", {}, {}},
                        now - std::chrono::hours(1));
    if (cost != 0)
      kube::set_annotation(value, "controller.kubernetes.io/pod-deletion-cost",
                           std::to_string(cost));
    return std::make_shared<const json::Value>(std::move(value));
  };
  std::vector<kube::ObjectPtr> pods{pod("a", "n1", true, 0),  pod("b", "n1", true, 0),
                                    pod("c", "n2", true, 0),  pod("d", "", true, 0),
                                    pod("e", "n3", false, 0), pod("f", "n4", true, -1)};
  std::vector<std::string> order;
  for (const auto& each : pods_to_delete(pods, pods, 4, now))
    order.emplace_back(kube::name_of(*each));
  EXPECT_EQ(order,
            (std::vector<std::string>{"d", "e", "f", "b"}));  // f is cheap; b and a share a node
}

TEST(PodRanking, compares_ages_by_powers_of_two) {
  const WallTime now{std::chrono::seconds(1'790'000'000)};
  const auto pod = [&](std::string_view name, int age_s) {
    json::Value value = json::Object();
    json::set(value, {"metadata", "name"}, json::Value(name));
    json::set(value, {"metadata", "creationTimestamp"},
              json::Value(to_rfc3339(now - std::chrono::seconds(age_s))));
    return std::make_shared<const json::Value>(std::move(value));
  };
  const auto first_to_go = [&](int younger_age_s) {
    const std::vector<kube::ObjectPtr> pods{pod("a", younger_age_s), pod("b", 120)};
    return std::string(kube::name_of(*pods_to_delete(pods, pods, 1, now).front()));
  };
  EXPECT_EQ(first_to_go(60), "a");
  EXPECT_EQ(first_to_go(70), "b") << "both are between 64 and 128 s old, so the name decides";
}

TEST(Names, follow_from_owner_and_slot_and_fit) {
  EXPECT_EQ(slot_name("web", "u", 1), slot_name("web", "u", 1));
  EXPECT_NE(slot_name("web", "u", 1), slot_name("web", "u", 2));
  EXPECT_NE(slot_name("web", "u", 1), slot_name("web", "v", 1));
  EXPECT_EQ(slot_name(std::string(100, 'x'), "u", 1).size(), 63U);
  std::set<std::string> names;
  for (std::uint64_t slot = 0; slot < 1000; ++slot) names.insert(name_suffix("uid", slot));
  EXPECT_EQ(names.size(), 1000U);
}

/// What the workload kinds have in common.
struct WorkloadsTest : ClusterTest {
  /// An object with one pod. Its name, its label `app` and its image are all `type`.
  void make(std::string_view type, int min_ready_seconds = 0) {
    json::Value object = parse(std::format(R"({{"metadata":{{"name":"{0}","namespace":"default"}},
      "spec":{{"replicas":1,"minReadySeconds":{1},"selector":{{"matchLabels":{{"app":"{0}"}}}},
      "template":{{"metadata":{{"labels":{{"app":"{0}"}}}},
      "spec":{{"containers":[{{"name":"c","image":"{0}"}}]}}}}}}}})",
                                           type, min_ready_seconds));
    if (type == "replicationcontrollers")
      json::set(object, {"spec", "selector"}, json::Object{{"app", type}});
    api.put(type, std::move(object));
  }
  /// The key of the object of `child_type` that the workload of `type` has made; empty: none.
  std::string child_of(std::string_view type, std::string_view child_type) {
    for (const json::Value& child : api.list(child_type))
      if (kube::label(child, "app") == type) return kube::key_of(child);
    return {};
  }
};

TEST_F(WorkloadsTest, make_pods_of_their_template_and_release_what_they_no_longer_select) {
  add_node("node-1");
  start();
  for (const std::string_view type : {"replicationcontrollers", "replicasets", "statefulsets",
                                      "daemonsets", "jobs", "deployments"}) {
    make(type);
    ASSERT_TRUE(settle([&] { return !child_of(type, "pods").empty(); })) << type;
    const json::Value pod = *api.find("pods", child_of(type, "pods"));
    EXPECT_EQ(json::get_string(json::get_array(pod, "spec", "containers")->at(0), "image"), type);
    const std::string_view child_type = type == "deployments" ? "replicasets" : "pods";
    const std::string child = child_of(type, child_type);
    EXPECT_FALSE(kube::controller_uid(*api.find(child_type, child)).empty()) << type;
    api.modify(child_type, child, [](json::Value& object) { kube::set_label(object, "app", "x"); });
    EXPECT_TRUE(settle([&] { return kube::controller_uid(*api.find(child_type, child)).empty(); }))
        << type;
  }
}

TEST_F(WorkloadsTest, count_a_pod_as_available_only_after_min_ready_seconds) {
  add_node("node-1");
  start();
  for (const std::string_view type :
       {"replicationcontrollers", "replicasets", "statefulsets", "daemonsets", "deployments"}) {
    const auto has_one = [&](std::string_view field, std::string_view field_of_daemons) {
      return status(type, std::format("default/{}", type),
                    type == "daemonsets" ? field_of_daemons : field) == 1;
    };
    const auto is_available = [&] { return has_one("availableReplicas", "numberAvailable"); };
    make(type, 30);
    ASSERT_TRUE(settle([&] { return has_one("readyReplicas", "numberReady"); })) << type;
    EXPECT_FALSE(settle(is_available, 20s)) << type;
    EXPECT_TRUE(settle(is_available, 20s)) << type;
  }
}

}  // namespace
}  // namespace tripod::controllers
