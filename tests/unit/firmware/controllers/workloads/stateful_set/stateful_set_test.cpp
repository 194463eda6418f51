#include "firmware/controllers/workloads/stateful_set/stateful_set.h"

#include "firmware/kube/defaults/defaults.h"
#include "tests/unit/firmware/controllers/cluster.h"

namespace tripod::controllers {
namespace {

constexpr std::string_view key = "default/db";

struct StatefulSetTest : ClusterTest {
  void make(int replicas, std::string_view more = {}) {
    api.put("statefulsets", parse(std::format(R"({{"metadata":{{"name":"db",
      "namespace":"default"}},"spec":{{"replicas":{},"serviceName":"db","revisionHistoryLimit":10,
      "podManagementPolicy":"OrderedReady",
      "updateStrategy":{{"type":"RollingUpdate","rollingUpdate":{{"partition":0}}}},
      "selector":{{"matchLabels":{{"app":"db"}}}},
      "template":{{"metadata":{{"labels":{{"app":"db"}}}},"spec":{{
        "containers":[{{"name":"c","image":"db:1"}}]}}}}{}}}}})",
                                              replicas, more)));
  }
  void set(json::Path path, json::Value value) {
    api.modify("statefulsets", key, [&](json::Value& object) { json::set(object, path, value); });
  }
  void set_image(std::string_view image) {
    set({"spec", "template", "spec", "containers"},
        parse(std::format(R"([{{"name":"c","image":"{}"}}])", image)));
  }
  std::int64_t count(std::string_view field) { return status("statefulsets", key, field); }
  /// "db-0:db:1 db-1:db:2"
  std::string images() {
    std::string text;
    for (const json::Value& pod : api.list("pods")) {
      text +=
          std::format("{}{}:{}", text.empty() ? "" : " ", kube::name_of(pod),
                      json::get_string((*json::get_array(pod, "spec", "containers"))[0], "image"));
    }
    return text;
  }
  /// "+db-0 +db-1 -db-1": pods as they came and went.
  std::string history() {
    std::string text;
    for (const std::string& write : api.writes) {
      if (write == "POST /api/v1/namespaces/default/pods") {
        text += " +";
      } else if (write.starts_with("DELETE /api/v1/namespaces/default/pods/")) {
        text += " -" + write.substr(write.rfind('/') + 1);
      }
    }
    return text;
  }
};

TEST_F(StatefulSetTest, makes_pods_one_after_the_other_and_removes_the_last_first) {
  make(3);
  start();
  std::vector<std::size_t> steps;
  ASSERT_TRUE(settle([&] {
    const std::size_t pods = api.list("pods").size();
    if (steps.empty() || steps.back() != pods) steps.push_back(pods);
    return count("availableReplicas") == 3;
  }));
  EXPECT_EQ(steps, (std::vector<std::size_t>{0, 1, 2, 3}));
  EXPECT_EQ(images(), "db-0:db:1 db-1:db:1 db-2:db:1");
  const json::Value pod = *api.find("pods", "default/db-1");
  EXPECT_EQ(json::get_string(pod, "spec", "hostname"), "db-1");
  EXPECT_EQ(json::get_string(pod, "spec", "subdomain"), "db");
  EXPECT_EQ(kube::label(pod, "apps.kubernetes.io/pod-index"), "1");
  EXPECT_EQ(kube::label(pod, "controller-revision-hash"),
            json::get_string(*api.find("statefulsets", key), "status", "currentRevision"));
  set({"spec", "replicas"}, 1);
  ASSERT_TRUE(settle([&] { return api.list("pods").size() == 1 && count("replicas") == 1; }));
  EXPECT_EQ(history(), " + + + -db-2 -db-1");
}

TEST_F(StatefulSetTest, shrinks_past_pods_that_have_failed) {
  make(4);
  start();
  ASSERT_TRUE(settle([&] { return count("availableReplicas") == 4; }));
  set({"spec", "replicas"}, 1);
  for (std::string_view pod : {"default/db-1", "default/db-3"}) {
    api.modify("pods", pod, [](json::Value& object) {
      json::set(object, {"status"}, parse(R"({"phase":"Failed"})"));
    });
  }
  ASSERT_TRUE(settle([&] { return api.list("pods").size() == 1; }));
  EXPECT_EQ(history(), " + + + + -db-3 -db-2 -db-1");
}

TEST_F(StatefulSetTest, stops_at_a_pod_that_is_not_ready) {
  broken = "db:1";
  make(3);
  start();
  EXPECT_FALSE(settle([&] { return api.list("pods").size() > 1; }, 30s));
  broken.clear();
  ASSERT_TRUE(settle([&] { return count("readyReplicas") == 3; }));
}

TEST_F(StatefulSetTest, updates_the_last_pod_first_down_to_the_partition) {
  make(3);
  start();
  ASSERT_TRUE(settle([&] { return count("availableReplicas") == 3; }));
  set({"spec", "updateStrategy", "rollingUpdate", "partition"}, 2);
  set_image("db:2");
  ASSERT_TRUE(settle([&] { return count("updatedReplicas") == 1 && count("readyReplicas") == 3; }));
  EXPECT_EQ(images(), "db-0:db:1 db-1:db:1 db-2:db:2");
  api.remove("pods", "default/db-0");  // comes back as it was
  ASSERT_TRUE(settle([&] { return api.list("pods").size() == 3 && count("readyReplicas") == 3; }));
  EXPECT_EQ(images(), "db-0:db:1 db-1:db:1 db-2:db:2");
  set({"spec", "updateStrategy", "rollingUpdate", "partition"}, 0);
  ASSERT_TRUE(settle([&] { return count("updatedReplicas") == 3 && count("readyReplicas") == 3; }));
  EXPECT_EQ(images(), "db-0:db:2 db-1:db:2 db-2:db:2");
  EXPECT_EQ(json::get_string(*api.find("statefulsets", key), "status", "currentRevision"),
            json::get_string(*api.find("statefulsets", key), "status", "updateRevision"));
}

TEST_F(StatefulSetTest, parallel_pods_do_not_wait_for_each_other) {
  broken = "db:1";
  make(3);
  set({"spec", "podManagementPolicy"}, "Parallel");
  set({"spec", "ordinals", "start"}, 5);
  start();
  ASSERT_TRUE(settle([&] { return api.list("pods").size() == 3; }));
  EXPECT_EQ(images(), "db-5:db:1 db-6:db:1 db-7:db:1");
}

TEST_F(StatefulSetTest, claims_outlive_pods_or_go_with_them) {
  make(2, R"(,"persistentVolumeClaimRetentionPolicy":{"whenScaled":"Delete","whenDeleted":"Retain"},
    "volumeClaimTemplates":[{"metadata":{"name":"data"},"spec":{"accessModes":["ReadWriteOnce"]}}])");
  start();
  ASSERT_TRUE(settle([&] { return count("availableReplicas") == 2; }));
  ASSERT_EQ(api.list("persistentvolumeclaims").size(), 2U);
  const json::Value* claim = api.find("persistentvolumeclaims", "default/data-db-1");
  ASSERT_TRUE(claim);
  EXPECT_EQ(kube::label(*claim, "app"), "db");
  EXPECT_TRUE(kube::owners_of(*claim).empty());
  const json::Value pod = *api.find("pods", "default/db-1");
  EXPECT_EQ(json::get_string((*json::get_array(pod, "spec", "volumes"))[0], "persistentVolumeClaim",
                             "claimName"),
            "data-db-1");
  set({"spec", "replicas"}, 1);
  ASSERT_TRUE(settle([&] { return api.list("pods").size() == 1; }));
  claim = api.find("persistentvolumeclaims", "default/data-db-1");
  if (claim) EXPECT_EQ(kube::owners_of(*claim)[0].uid, kube::uid_of(pod));  // the collector's then
}

TEST_F(StatefulSetTest, leaves_a_claim_to_its_other_controller) {
  make(2, R"(,"persistentVolumeClaimRetentionPolicy":{"whenScaled":"Delete","whenDeleted":"Delete"},
    "volumeClaimTemplates":[{"metadata":{"name":"data"},"spec":{"accessModes":["ReadWriteOnce"]}}])");
  start();
  ASSERT_TRUE(settle([&] { return count("availableReplicas") == 2; }));
  const json::Value operators = parse(R"({"apiVersion":"example.com/v1","kind":"Operator",
      "name":"o","uid":"other","controller":true})");
  const auto owners = [&](std::string_view claim) {
    return *json::get_array(*api.find("persistentvolumeclaims", claim), "metadata",
                            "ownerReferences");
  };
  for (const std::string_view claim : {"default/data-db-0", "default/data-db-1"}) {
    api.modify("persistentvolumeclaims", claim, [&](json::Value& object) {
      json::Array& all = json::ensure_array(object, {"metadata", "ownerReferences"});
      json::set(all.front(), {"controller"}, false);
      if (claim.ends_with('1')) all.push_back(operators);
    });
  }
  set({"spec", "replicas"}, 1);
  ASSERT_TRUE(settle([&] { return api.list("pods").size() == 1; }));
  EXPECT_EQ(owners("default/data-db-1"), json::Array{operators});
  ASSERT_EQ(owners("default/data-db-0").size(), 1U);
  EXPECT_TRUE(json::get_bool(owners("default/data-db-0").front(), "controller"));
}

TEST_F(StatefulSetTest, a_new_pod_does_not_take_a_claim_that_goes_with_an_earlier_one) {
  api.put("persistentvolumeclaims", parse(R"({"metadata":{"name":"data-db-0","namespace":"default",
    "ownerReferences":[{"apiVersion":"v1","kind":"Pod","name":"db-0","uid":"gone"}]}})"));
  make(1, R"(,"persistentVolumeClaimRetentionPolicy":{"whenScaled":"Delete"},
    "volumeClaimTemplates":[{"metadata":{"name":"data"},"spec":{"accessModes":["ReadWriteOnce"]}}])");
  start();
  const auto is_stale = [&] {
    const json::Value* claim = api.find("persistentvolumeclaims", "default/data-db-0");
    return claim != nullptr && !kube::owners_of(*claim).empty();
  };
  EXPECT_FALSE(settle([&] { return is_stale() && !api.list("pods").empty(); }, 20s));
  if (is_stale()) api.remove("persistentvolumeclaims", "default/data-db-0");
  EXPECT_TRUE(settle([&] { return count("availableReplicas") == 1; }));
}

TEST_F(StatefulSetTest, on_delete_updates_only_pods_that_somebody_deletes) {
  make(2);
  set({"spec", "updateStrategy"}, parse(R"({"type":"OnDelete"})"));
  start();
  ASSERT_TRUE(settle([&] { return count("availableReplicas") == 2; }));
  set_image("db:2");
  EXPECT_FALSE(settle([&] { return images() != "db-0:db:1 db-1:db:1"; }, 20s));
  api.remove("pods", "default/db-0");
  EXPECT_TRUE(settle([&] { return images() == "db-0:db:2 db-1:db:1"; }));
}

TEST_F(StatefulSetTest, keeps_only_so_many_old_revisions) {
  make(1);
  set({"spec", "revisionHistoryLimit"}, 1);
  start();
  for (const std::string_view image : {"db:1", "db:2", "db:3", "db:4"}) {
    set_image(image);
    ASSERT_TRUE(settle([&] { return images().ends_with(image); })) << image;
  }
  EXPECT_TRUE(settle([&] { return api.list("controllerrevisions").size() == 2; }));
}

TEST_F(StatefulSetTest, claims_follow_their_template_and_may_belong_to_the_set) {
  make(1, R"(,"persistentVolumeClaimRetentionPolicy":{"whenDeleted":"Delete"},
    "volumeClaimTemplates":[{"metadata":{"name":"data"},"spec":{"storageClassName":"fast"}}])");
  start();
  ASSERT_TRUE(settle([&] { return count("availableReplicas") == 1; }));
  const json::Value* made = api.find("persistentvolumeclaims", "default/data-db-0");
  ASSERT_TRUE(made);
  EXPECT_EQ(json::get_string(*made, "spec", "storageClassName"), "fast");
  EXPECT_EQ(kube::controller_uid(*made), kube::uid_of(*api.find("statefulsets", key)));
}

TEST_F(StatefulSetTest, new_defaults_in_its_template_restart_no_pod) {
  make(2);
  start();
  ASSERT_TRUE(settle([&] { return count("availableReplicas") == 2; }));
  api.modify("statefulsets", key, [](json::Value& object) {
    kube::apply_defaults(kube::schema::must_find_type("apps", "v1", "StatefulSet"), object);
  });
  EXPECT_FALSE(settle([&] { return api.list("controllerrevisions").size() > 1; }, 30s));
  EXPECT_EQ(history(), " + +");
  set({"spec", "template", "spec", "dnsPolicy"}, "Default");
  EXPECT_TRUE(settle([&] { return history() == " + + -db-1 + -db-0 +"; })) << history();
}

TEST_F(StatefulSetTest, updates_as_many_pods_at_once_as_may_be_unavailable) {
  make(3);
  start();
  ASSERT_TRUE(settle([&] { return count("availableReplicas") == 3; }));
  set({"spec", "updateStrategy", "rollingUpdate", "maxUnavailable"}, 2);
  broken = "db:2";
  set_image("db:2");
  EXPECT_FALSE(settle([&] { return history().contains("-db-0"); }, 30s));
  EXPECT_TRUE(history().contains("-db-2") && history().contains("-db-1")) << history();
}

TEST_F(StatefulSetTest, a_stuck_rollout_without_max_unavailable_spares_a_pod_that_reboots) {
  make(3);
  set({"spec", "podManagementPolicy"}, "Parallel");
  start();
  ASSERT_TRUE(settle([&] { return count("availableReplicas") == 3; }));
  broken = "db:2";
  set_image("db:2");
  ASSERT_TRUE(settle([&] { return images() == "db-0:db:1 db-1:db:1 db-2:db:2"; }));
  api.modify("pods", "default/db-0",
             [](json::Value& pod) { json::set(pod, {"status", "conditions"}, json::Array()); });
  loop.run_for(30s);
  EXPECT_EQ(history(), " + + + -db-2 +");
}

TEST_F(StatefulSetTest, max_unavailable_counts_every_pod_that_is_away) {
  make(4);
  set({"spec", "podManagementPolicy"}, "Parallel");
  set({"spec", "updateStrategy", "rollingUpdate"}, parse(R"({"partition":1,"maxUnavailable":2})"));
  start();
  ASSERT_TRUE(settle([&] { return count("availableReplicas") == 4; }));
  api.modify("pods", "default/db-0",
             [](json::Value& pod) { json::set(pod, {"status", "conditions"}, json::Array()); });
  set_image("db:2");
  loop.run_for(30s);
  EXPECT_EQ(history(), " + + + + -db-3") << "db-0 is below the partition, and counts too";
}

}  // namespace
}  // namespace tripod::controllers
