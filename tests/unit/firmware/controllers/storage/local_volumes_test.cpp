#include "firmware/controllers/storage/local_volumes.h"

#include "firmware/controllers/storage/rancher_claims.h"
#include "tests/unit/firmware/controllers/cluster.h"

namespace tripod::controllers {
namespace {

constexpr std::string_view claims = "persistentvolumeclaims";
constexpr std::string_view key = "default/data";

struct LocalVolumeTest : ClusterTest {
  /// `more`: fields of its spec, each with a comma behind it.
  void claim(std::string_view mode = "ReadWriteOnce", std::string_view more = "") {
    api.put(claims, parse(std::format(R"({{"metadata":{{"name":"data","namespace":"default",
      "annotations":{{"volume.kubernetes.io/selected-node":"node-1"}}}},
      "spec":{{"resources":{{"requests":{{"storage":"1Gi"}}}},"accessModes":["{}"],
      {}"storageClassName":"local-path"}}}})",
                                      mode, more)));
  }
  std::string phase() {
    return std::string(json::get_string(*api.find(claims, key), "status", "phase"));
  }
  json::Value volume() {
    const std::vector<json::Value> all = api.list("persistentvolumes");
    return all.size() == 1 ? all[0] : json::Value();
  }
};

TEST_F(LocalVolumeTest, there_is_a_default_class_again_when_it_was_deleted) {
  start();
  const auto is_default = [&] {
    const json::Value* made = api.find("storageclasses", local_class_name);
    return made && kube::annotation(*made, "storageclass.kubernetes.io/is-default-class") == "true";
  };
  ASSERT_TRUE(settle(is_default));
  api.remove("storageclasses", local_class_name);
  ASSERT_TRUE(settle(is_default));
}

TEST_F(LocalVolumeTest, a_deployment_whose_updates_share_it_gets_an_event) {
  api.put("deployments", parse(R"({"metadata":{"name":"db","namespace":"default"},"spec":{
    "replicas":1,"strategy":{"type":"RollingUpdate"},"selector":{"matchLabels":{"a":"b"}},
    "template":{"metadata":{"labels":{"a":"b"}},"spec":{
    "containers":[{"name":"c","image":"i","volumeMounts":[{"name":"d","mountPath":"/d"}]}],
    "volumes":[{"name":"d","persistentVolumeClaim":{"claimName":"data"}}]}}}})"));
  start();
  loop.run_for(10s);
  EXPECT_EQ(count_events("SharedClaim"), 0U);
  claim();
  loop.run_for(10s);
  EXPECT_EQ(count_events("SharedClaim"), 1U);
}

TEST_F(LocalVolumeTest, a_directory_has_no_attributes) {
  add_node("node-1");
  claim();
  api.modify(claims, key, [](json::Value& object) {
    json::set(object, {"spec", "volumeAttributesClassName"}, "fast");
  });
  start();
  loop.run_for(10s);
  EXPECT_GT(count_events("ProvisioningFailed"), 0U);
  EXPECT_TRUE(api.list("pods").empty());
}

TEST_F(LocalVolumeTest, a_class_with_parameters_makes_a_volume_and_a_warning) {
  add_node("node-1");
  api.put("storageclasses", parse(R"({"metadata":{"name":"local-path"},
    "provisioner":"tripod.dev/local","volumeBindingMode":"WaitForFirstConsumer",
    "parameters":{"nodePath":"/data"},"mountOptions":["noatime"]})"));
  claim();
  start();
  ASSERT_TRUE(settle([&] { return !api.list("pods").empty(); }));
  api.modify("pods", kube::key_of(api.list("pods").at(0)),
             [](json::Value& object) { json::set(object, {"status", "phase"}, "Succeeded"); });
  loop.run_for(5s);
  EXPECT_EQ(phase(), "Bound");
  EXPECT_EQ(count_events("ClassSettingsIgnored"), 1U);
}

struct RancherClassTest : LocalVolumeTest {
  RancherClassTest() {
    add_node("node-1");
    api.put("storageclasses", parse(R"({"metadata":{"name":"local-path"},
      "provisioner":"rancher.io/local-path","volumeBindingMode":"WaitForFirstConsumer"})"));
    start();
    loop.run_for(30s);
  }
  void install() {
    api.put("deployments", parse(R"({"metadata":{"name":"p","namespace":"kube-system"},"spec":{
      "replicas":0,"selector":{"matchLabels":{"a":"b"}},"template":{"metadata":{"labels":{"a":"b"}},
      "spec":{"containers":[{"name":"c","image":"rancher/local-path-provisioner:v1"}]}}}})"));
  }
  /// Also checks that the built-in provisioner works only on a claim that names it.
  std::string provisioner_after(Duration time) {
    loop.run_for(time);
    std::string name(
        kube::annotation(*api.find(claims, key), "volume.kubernetes.io/storage-provisioner"));
    EXPECT_EQ(api.list("pods").size(), name == local_provisioner ? 1U : 0U);
    return name;
  }
};

TEST_F(RancherClassTest, a_claim_stays_with_the_built_in_provisioner) {
  claim();
  EXPECT_EQ(provisioner_after(7s), local_provisioner);
  install();
  EXPECT_EQ(provisioner_after(1min), local_provisioner);
}

TEST_F(RancherClassTest, a_claim_waits_for_a_provisioner_that_comes_later_or_returns) {
  claim();
  EXPECT_EQ(provisioner_after(3s), "");
  for (int round = 0; round < 2; ++round) {
    install();
    EXPECT_EQ(provisioner_after(5min), kube::rancher_classes::provisioner);
    api.remove("deployments", "kube-system/p");
    EXPECT_EQ(provisioner_after(25s), kube::rancher_classes::provisioner);
  }
  EXPECT_EQ(provisioner_after(10s), local_provisioner);
}

TEST_F(RancherClassTest, a_refused_claim_goes_to_a_provisioner_that_is_installed_later) {
  claim("ReadWriteMany");
  loop.run_for(1min);
  EXPECT_GT(count_events("ProvisioningFailed"), 0U);
  install();
  EXPECT_EQ(provisioner_after(2s), kube::rancher_classes::provisioner);
}

TEST_F(RancherClassTest, the_author_of_a_claim_cannot_choose_the_provisioner) {
  install();
  loop.run_for(1s);
  claim();
  api.modify(claims, key, [](json::Value& object) {
    kube::set_annotation(object, "volume.kubernetes.io/storage-provisioner", local_provisioner);
  });
  EXPECT_EQ(provisioner_after(2s), kube::rancher_classes::provisioner);
}

TEST_F(RancherClassTest, a_class_can_say_that_its_provisioner_runs) {
  api.modify("storageclasses", "local-path", [](json::Value& object) {
    kube::set_annotation(object, "tripod.dev/external-provisioner", "true");
  });
  claim();
  EXPECT_EQ(provisioner_after(5min), kube::rancher_classes::provisioner);
}

TEST_F(RancherClassTest, the_provisioner_counts_only_under_the_name_of_the_class) {
  const auto runs = [&](std::string_view fields) {
    return runs_rancher_provisioner(parse(std::format(R"({{"containers":[{{{}}}]}})", fields)));
  };
  const std::string program = R"("image":"mirror/a","command":["/bin/local-path-provisioner"])";
  const std::string renamed = program + R"(,"env":[{"name":"PROVISIONER_NAME","value":"a.io/b"}])";
  EXPECT_FALSE(runs(R"("image":"nginx","command":[])"));
  EXPECT_TRUE(runs(program));
  EXPECT_FALSE(runs(program + R"(,"args":["--provisioner-name","cluster.local/a"])"));
  EXPECT_FALSE(runs(renamed));
  EXPECT_TRUE(runs(renamed + R"(,"args":["--provisioner-name=rancher.io/local-path"])"));
}

TEST_F(LocalVolumeTest, a_claim_with_a_source_never_gets_an_empty_directory) {
  add_node("node-1");
  start();
  for (const auto& [field, source, reason] :
       {std::tuple("dataSource", R"({"kind":"PersistentVolumeClaim"})", "ProvisioningFailed"),
        {"dataSource", R"({"apiGroup":"snapshot.storage.k8s.io","kind":"VolumeSnapshot"})",
         "ProvisioningFailed"},
        {"dataSourceRef", R"({"apiGroup":"example.com","kind":"Backup"})", "Provisioning"}}) {
    const std::size_t before = count_events(reason);
    claim("ReadWriteOnce", std::format(R"("{}":{},)", field, source));
    loop.run_for(10s);
    EXPECT_GT(count_events(reason), before) << source;
    EXPECT_TRUE(api.list("pods").empty()) << source;
    api.remove(claims, key);
    loop.run_for(1s);
  }
}

TEST_F(LocalVolumeTest, a_clone_is_made_on_the_node_of_its_source) {
  for (const char* node : {"node-1", "node-2"}) add_node(node);
  start();
  const auto answer = [&](std::string_view reason) {
    loop.run_for(1s);
    const json::Value maker = api.list("pods").at(0);
    api.modify("pods", kube::key_of(maker), [&](json::Value& object) {
      json::set(object, {"status"}, json::Object{{"phase", "Succeeded"}, {"reason", reason}});
    });
    loop.run_for(5s);
    return maker;
  };
  claim();
  answer(kube::local_volume_jobs::created_reason);
  ASSERT_EQ(phase(), "Bound");
  const std::string path(json::get_string(volume(), "spec", "local", "path"));
  api.put(claims, parse(R"({"metadata":{"name":"copy","namespace":"default","annotations":{
      "volume.kubernetes.io/selected-node":"node-2"}},"spec":{"storageClassName":"local-path",
      "resources":{"requests":{"storage":"1Gi"}},"accessModes":["ReadWriteOnce"],
      "dataSource":{"kind":"PersistentVolumeClaim","name":"data"}}})"));
  loop.run_for(1h);
  const json::Value maker = answer(kube::local_volume_jobs::created_reason);
  EXPECT_EQ(json::get_string(maker, "spec", "nodeName"), "node-1");
  EXPECT_EQ(kube::annotation(maker, kube::local_volume_jobs::source_annotation), path);
  EXPECT_EQ(api.list("persistentvolumes").size(), 1U) << "an old node has made an empty directory";
  api.modify(claims, "default/copy", [](json::Value& object) {
    kube::set_annotation(object, "volume.kubernetes.io/selected-node", "node-2");
  });
  // The scheduler chooses a node again after each failure.
  int attempts = 0;
  for (int minute = 0; minute < 2000; ++minute) {
    api.modify(claims, "default/copy", [](json::Value& object) {
      kube::set_annotation(object, "volume.kubernetes.io/selected-node", "node-2");
    });
    loop.run_for(1min);
    const std::vector<json::Value> makers = api.list("pods");
    if (makers.empty() || kube::is_pod_finished(makers[0])) continue;
    if (minute > 480) break;
    answer(kube::local_volume_jobs::created_reason);
    ++attempts;
  }
  EXPECT_LE(attempts, 4) << "each may write a whole copy";
  answer(kube::local_volume_jobs::cloned_reason);
  EXPECT_EQ(json::get_string(*api.find(claims, "default/copy"), "status", "phase"), "Bound");
}

TEST_F(LocalVolumeTest, somebody_elses_default_class_stays_the_default) {
  api.put("storageclasses", parse(R"({"metadata":{"name":"fast","annotations":{
    "storageclass.kubernetes.io/is-default-class":"true"}},"provisioner":"example.com/disk"})"));
  start();
  ASSERT_TRUE(settle([&] { return api.find("storageclasses", local_class_name) != nullptr; }));
  EXPECT_EQ(kube::annotation(*api.find("storageclasses", local_class_name),
                             "storageclass.kubernetes.io/is-default-class"),
            "false");
}

TEST_F(LocalVolumeTest, a_full_node_is_asked_now_and_then) {
  broken = "registry.k8s.io/pause:3.10";
  start();
  kubelets();
  claim();
  const auto refuse = [&] {
    constexpr std::string_view selected = "volume.kubernetes.io/selected-node";
    // The scheduler chooses again.
    if (kube::annotation(*api.find(claims, key), selected).empty()) {
      api.modify(claims, key,
                 [&](json::Value& object) { kube::set_annotation(object, selected, "node-1"); });
    }
    for (const json::Value& pod : api.list("pods")) {
      if (kube::is_deleting(pod) || kube::is_pod_finished(pod)) continue;
      api.modify("pods", kube::key_of(pod),
                 [](json::Value& object) { json::set(object, {"status", "phase"}, "Failed"); });
    }
    return false;
  };
  settle(refuse, 100s);
  const auto asked = std::ranges::count(api.writes, "POST /api/v1/namespaces/kube-system/pods");
  EXPECT_GE(asked, 2);
  EXPECT_LE(asked, 5);
}

TEST_F(LocalVolumeTest, a_claim_gets_a_directory_on_the_node_of_its_pod) {
  start();
  kubelets();
  claim();
  std::vector<std::string> made;  // by the pods that were there
  ASSERT_TRUE(settle([&] {
    for (const json::Value& pod : api.list("pods")) {
      const json::Array& volumes = *json::get_array(pod, "spec", "volumes");
      made.emplace_back(json::get_string(volumes[0], "hostPath", "path"));
      EXPECT_EQ(json::get_string(volumes[0], "hostPath", "type"), "DirectoryOrCreate");
    }
    return phase() == "Bound" && api.list("pods").empty();
  }));
  const json::Value made_volume = volume();
  ASSERT_FALSE(made.empty());
  EXPECT_EQ(json::get_string(made_volume, "spec", "local", "path"), made[0]);
  EXPECT_TRUE(made[0].starts_with("/var/lib/tripod/volumes/default/data/pvc-")) << made[0];
  EXPECT_EQ(json::serialize(*json::find(made_volume, "spec", "nodeAffinity")),
            R"({"required":{"nodeSelectorTerms":[{"matchExpressions":[{"key":)"
            R"("kubernetes.io/hostname","operator":"In","values":["node-1"]}]}]}})");
  EXPECT_EQ(count_events("ProvisioningSucceeded"), 1U);
}

TEST_F(LocalVolumeTest, it_grows_and_goes_with_its_claim) {
  start();
  kubelets();
  claim();
  ASSERT_TRUE(settle([&] { return phase() == "Bound"; }));
  api.modify(claims, key, [](json::Value& object) {
    json::set(object, {"spec", "resources", "requests", "storage"}, "2Gi");
  });
  ASSERT_TRUE(settle([&] {
    return json::get_string(*api.find(claims, key), "status", "capacity", "storage") == "2Gi";
  }));
  api.modify(claims, key, [&](json::Value& object) {
    json::set(object, {"metadata", "deletionTimestamp"}, json::Value(to_rfc3339(loop.wall_now())));
  });
  ASSERT_TRUE(settle([&] { return api.list("persistentvolumes").empty(); }));
  EXPECT_EQ(count_events("VolumeDeleted"), 1U);
}

TEST_F(LocalVolumeTest, a_node_that_has_left_is_forgotten) {
  start();
  add_node("node-2");
  claim();
  ASSERT_TRUE(settle([&] {
    return kube::annotation(*api.find(claims, key), "volume.kubernetes.io/selected-node").empty();
  }));
  EXPECT_TRUE(api.list("persistentvolumes").empty());
}

TEST_F(LocalVolumeTest, says_what_it_cannot_do) {
  start();
  kubelets();
  claim("ReadWriteMany");
  ASSERT_TRUE(settle([&] { return count_events("ProvisioningFailed") > 0; }));
  EXPECT_TRUE(api.list("pods").empty());
}

TEST_F(LocalVolumeTest, a_pod_of_another_namespace_cannot_delay_a_claim) {
  api.put("pods", parse(R"({"metadata":{"name":"x","namespace":"tenant","finalizers":["a.b/c"],
      "annotations":{"tripod.dev/claim":"default/data"}},"spec":{"containers":[{"name":"c"}]}})"));
  start();
  kubelets();
  claim();
  ASSERT_TRUE(settle([&] { return phase() == "Bound"; }, 20s));
  EXPECT_EQ(std::ranges::count(api.writes, "POST /api/v1/namespaces/kube-system/pods"), 1);
  EXPECT_FALSE(kube::is_deleting(*api.find("pods", "tenant/x")));
}

TEST_F(LocalVolumeTest, the_directory_of_an_earlier_claim_of_that_name_does_not_count) {
  api.put("pods", parse(R"({"metadata":{"name":"make-pvc-old","namespace":"kube-system",
      "annotations":{"tripod.dev/claim":"default/data"}},
      "spec":{"nodeName":"node-1","containers":[{"name":"c"}]},"status":{"phase":"Running"}})"));
  api.put("storageclasses", local_storage_class());
  add_node("node-1");
  claim();
  start();
  ASSERT_TRUE(settle([&] { return phase() == "Bound"; }, 20s));
  EXPECT_EQ(std::ranges::count(api.writes, "POST /api/v1/namespaces/kube-system/pods"), 1);
}

TEST_F(LocalVolumeTest, the_class_annotation_takes_precedence_as_it_does_for_quotas) {
  add_node("node-1");
  claim();
  api.modify(claims, key, [](json::Value& object) {
    kube::set_annotation(object, "volume.beta.kubernetes.io/storage-class", "unlimited");
  });
  start();
  EXPECT_FALSE(settle([&] { return phase() == "Bound"; }, 10s));
  EXPECT_TRUE(api.list("persistentvolumes").empty());
}

}  // namespace
}  // namespace tripod::controllers
