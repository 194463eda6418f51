#include "firmware/controllers/storage/volumes.h"

#include "firmware/kube/volumes/claim_hold.h"
#include "tests/unit/firmware/controllers/cluster.h"

namespace tripod::controllers {
namespace {

struct VolumeTest : ClusterTest {
  void volume(std::string_view name, std::string_view size, std::string_view storage_class = "") {
    api.put("persistentvolumes", parse(std::format(R"({{"metadata":{{"name":"{}"}},"spec":{{
      "capacity":{{"storage":"{}"}},"accessModes":["ReadWriteOnce"],"storageClassName":"{}",
      "persistentVolumeReclaimPolicy":"Retain"}}}})",
                                                   name, size, storage_class)));
  }
  void claim(std::string_view name, std::string_view size, std::string_view storage_class = "") {
    api.put("persistentvolumeclaims", parse(std::format(R"({{"metadata":{{"name":"{}",
      "namespace":"default"}},"spec":{{"resources":{{"requests":{{"storage":"{}"}}}},
      "accessModes":["ReadWriteOnce"],"storageClassName":"{}"}}}})",
                                                        name, size, storage_class)));
  }
  std::string phase(std::string_view type, std::string_view key) {
    const json::Value* object = api.find(type, key);
    return object ? std::string(json::get_string(*object, "status", "phase")) : "gone";
  }
  std::string volume_of(std::string_view claim) {
    return std::string(
        json::get_string(*api.find("persistentvolumeclaims", std::format("default/{}", claim)),
                         "spec", "volumeName"));
  }
};

TEST_F(VolumeTest, binds_the_smallest_that_is_large_enough) {
  volume("large", "100Gi");
  volume("small", "1Gi");
  volume("right", "10Gi");
  volume("other", "5Gi", "fast");
  start();
  ASSERT_TRUE(settle([&] { return phase("persistentvolumes", "other") == "Available"; }));
  claim("data", "5Gi");
  ASSERT_TRUE(settle([&] { return phase("persistentvolumeclaims", "default/data") == "Bound"; }));
  EXPECT_EQ(volume_of("data"), "right");
  EXPECT_EQ(phase("persistentvolumes", "right"), "Bound");
  claim("huge", "1Ti");
  ASSERT_TRUE(settle([&] { return count_events("FailedBinding") > 0; }));
  EXPECT_EQ(phase("persistentvolumeclaims", "default/huge"), "Pending");
  volume("more", "2Ti");
  ASSERT_TRUE(settle([&] { return phase("persistentvolumeclaims", "default/huge") == "Bound"; }));
}

TEST_F(VolumeTest, a_hold_ends_at_its_time_and_an_implausible_one_at_once) {
  volume("disk", "1Gi");
  claim("data", "1Gi");
  start();
  ASSERT_TRUE(settle([&] { return phase("persistentvolumeclaims", "default/data") == "Bound"; }));
  const auto hold_until = [&](const std::string& time) {
    api.modify("persistentvolumeclaims", "default/data", [&](json::Value& object) {
      kube::set_annotation(object, kube::held_until_annotation, time);
    });
  };
  const auto is_held_after = [&](Duration time) {
    loop.run_for(time);
    const json::Value& object = *api.find("persistentvolumeclaims", "default/data");
    return !kube::annotation(object, kube::held_until_annotation).empty();
  };
  const WallTime now = boards[0]->world.world.clock.wall_now();
  hold_until(to_rfc3339(now + 120s));
  EXPECT_TRUE(is_held_after(115s));
  EXPECT_FALSE(is_held_after(10s));
  for (const std::string& time : {to_rfc3339(now + 24h), std::string("later")}) {
    hold_until(time);
    EXPECT_FALSE(is_held_after(2s)) << time;
  }
}

TEST_F(VolumeTest, asks_the_provisioner_once_a_node_is_known) {
  api.put("storageclasses", parse(R"({"metadata":{"name":"local"},"provisioner":"example.com/local",
    "volumeBindingMode":"WaitForFirstConsumer"})"));
  claim("data", "1Gi", "local");
  start();
  constexpr std::string_view key = "default/data";
  constexpr std::string_view asked = "volume.kubernetes.io/storage-provisioner";
  ASSERT_TRUE(settle([&] { return count_events("WaitForFirstConsumer") > 0; }));
  EXPECT_EQ(kube::annotation(*api.find("persistentvolumeclaims", key), asked), "");
  api.modify("persistentvolumeclaims", key, [](json::Value& object) {
    kube::set_annotation(object, "volume.kubernetes.io/selected-node", "node-1");
  });
  ASSERT_TRUE(settle([&] {
    return kube::annotation(*api.find("persistentvolumeclaims", key), asked) == "example.com/local";
  }));
}

TEST_F(VolumeTest, what_is_in_use_stays_until_it_is_free) {
  volume("disk", "1Gi");
  start();
  ASSERT_TRUE(settle([&] { return phase("persistentvolumes", "disk") == "Available"; }));
  claim("data", "1Gi");
  api.put("pods", parse(R"({"metadata":{"name":"user","namespace":"default"},"spec":{
    "nodeName":"node-1","volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"data"}}]}})"));
  ASSERT_TRUE(settle([&] { return phase("persistentvolumeclaims", "default/data") == "Bound"; }));
  const auto remove = [&](std::string_view type, std::string_view key) {
    api.modify(type, key, [&](json::Value& object) {
      json::set(object, {"metadata", "deletionTimestamp"},
                json::Value(to_rfc3339(loop.wall_now())));
    });
  };
  remove("persistentvolumes", "disk");
  remove("persistentvolumeclaims", "default/data");
  loop.run_for(5s);
  EXPECT_TRUE(api.find("persistentvolumeclaims", "default/data"));
  api.remove("pods", "default/user");
  ASSERT_TRUE(settle([&] { return !api.find("persistentvolumeclaims", "default/data"); }));
  ASSERT_TRUE(settle([&] { return !api.find("persistentvolumes", "disk"); }));
}

TEST_F(VolumeTest, a_class_of_attributes_chooses_the_volume_and_stays_while_it_is_used) {
  constexpr std::string_view classes = "volumeattributesclasses";
  const auto make_fast = [](json::Value& object) {
    json::set(object, {"spec", "volumeAttributesClassName"}, "fast");
  };
  api.put(classes, parse(R"({"metadata":{"name":"fast"}})"));
  volume("plain", "1Gi");
  volume("tuned", "9Gi");
  api.modify("persistentvolumes", "tuned", make_fast);
  start();
  ASSERT_TRUE(settle([&] { return phase("persistentvolumes", "tuned") == "Available"; }));
  claim("data", "1Gi");
  api.modify("persistentvolumeclaims", "default/data", make_fast);
  ASSERT_TRUE(settle([&] { return phase("persistentvolumeclaims", "default/data") == "Bound"; }));
  EXPECT_EQ(volume_of("data"), "tuned");
  EXPECT_EQ(json::get_string(*api.find("persistentvolumeclaims", "default/data"), "status",
                             "currentVolumeAttributesClassName"),
            "fast");
  api.modify(classes, "fast", [&](json::Value& object) {
    json::set(object, {"metadata", "deletionTimestamp"}, json::Value(to_rfc3339(loop.wall_now())));
  });
  api.remove("persistentvolumes", "tuned");
  loop.run_for(5s);
  EXPECT_TRUE(api.find(classes, "fast"));
  api.remove("persistentvolumeclaims", "default/data");
  ASSERT_TRUE(settle([&] { return !api.find(classes, "fast"); }));
}

TEST_F(VolumeTest, a_claim_waits_until_the_volume_that_it_names_will_do) {
  volume("disk", "1Gi");
  claim("data", "5Gi");
  api.modify("persistentvolumeclaims", "default/data",
             [](json::Value& object) { json::set(object, {"spec", "volumeName"}, "disk"); });
  start();
  loop.run_for(5s);
  EXPECT_GT(count_events("VolumeMismatch"), 0U);
  EXPECT_EQ(phase("persistentvolumeclaims", "default/data"), "Pending");
  api.modify("persistentvolumes", "disk", [](json::Value& object) {
    json::set(object, {"spec", "capacity", "storage"}, "5Gi");
  });
  ASSERT_TRUE(settle([&] { return phase("persistentvolumeclaims", "default/data") == "Bound"; }));
}

TEST_F(VolumeTest, ephemeral_volumes_get_claims_of_their_pods) {
  start();
  loop.run_for(1s);
  api.put("pods", parse(R"({"metadata":{"name":"web","namespace":"default"},"spec":{"volumes":[
    {"name":"scratch","ephemeral":{"volumeClaimTemplate":{"spec":{"accessModes":["ReadWriteOnce"]}}}
    }]}})"));
  ASSERT_TRUE(settle([&] { return api.find("persistentvolumeclaims", "default/web-scratch"); }));
  EXPECT_EQ(kube::controller_of(*api.find("persistentvolumeclaims", "default/web-scratch"))->name,
            "web");
}

TEST_F(VolumeTest, an_annotation_of_the_user_does_not_skip_the_checks_of_a_volume) {
  volume("gold", "100Gi", "gold");
  claim("data", "1Gi");
  api.modify("persistentvolumeclaims", "default/data", [](json::Value& object) {
    json::set(object, {"spec", "volumeName"}, "gold");
    kube::set_annotation(object, "pv.kubernetes.io/bind-completed", "yes");
  });
  start();
  ASSERT_TRUE(settle([&] { return count_events("VolumeMismatch") > 0; }, 10s));
  EXPECT_EQ(json::find(*api.find("persistentvolumes", "gold"), "spec", "claimRef"), nullptr);
}

TEST_F(VolumeTest, a_claim_gets_a_volume_of_the_class_that_its_quota_counts) {
  volume("gold", "1Gi", "gold");
  volume("plain", "2Gi", "plain");
  claim("data", "1Gi", "gold");
  api.modify("persistentvolumeclaims", "default/data", [](json::Value& object) {
    kube::set_annotation(object, "volume.beta.kubernetes.io/storage-class", "plain");
  });
  start();
  ASSERT_TRUE(settle([&] { return phase("persistentvolumeclaims", "default/data") == "Bound"; }));
  EXPECT_EQ(volume_of("data"), "plain");
}

TEST_F(VolumeTest, a_volume_is_only_for_the_claim_that_it_refers_to) {
  for (const auto& [name, reference] :
       {std::pair("a-foreign", R"({"namespace":"other","name":"data"})"),
        {"b-renamed", R"({"namespace":"default","name":"other"})"},
        {"c-earlier", R"({"namespace":"default","name":"data","uid":"earlier"})"},
        {"d-kept", R"({"namespace":"default","name":"data"})"}}) {
    volume(name, "1Gi");
    const json::Value value = parse(reference);
    api.modify("persistentvolumes", name,
               [&](json::Value& object) { json::set(object, {"spec", "claimRef"}, value); });
  }
  claim("data", "1Gi");
  start();
  ASSERT_TRUE(settle([&] { return phase("persistentvolumeclaims", "default/data") == "Bound"; }));
  EXPECT_EQ(volume_of("data"), "d-kept");
  EXPECT_TRUE(settle([&] { return phase("persistentvolumes", "c-earlier") == "Released"; }));
}

TEST_F(VolumeTest, an_immediate_class_asks_its_provisioner_without_a_node) {
  api.put("storageclasses", parse(R"({"metadata":{"name":"disks"},"provisioner":"example.com/disk",
    "volumeBindingMode":"Immediate"})"));
  claim("data", "1Gi", "disks");
  start();
  ASSERT_TRUE(settle([&] {
    return kube::annotation(*api.find("persistentvolumeclaims", "default/data"),
                            "volume.kubernetes.io/storage-provisioner") == "example.com/disk";
  }));
}

TEST_F(VolumeTest, the_claim_of_an_ephemeral_volume_follows_its_template) {
  start();
  loop.run_for(1s);
  api.put("pods", parse(R"({"metadata":{"name":"web","namespace":"default"},"spec":{"volumes":[
    {"name":"scratch","ephemeral":{"volumeClaimTemplate":{"metadata":{"labels":{"a":"b"}},
     "spec":{"storageClassName":"fast"}}}}]}})"));
  ASSERT_TRUE(settle([&] { return api.find("persistentvolumeclaims", "default/web-scratch"); }));
  const json::Value made = *api.find("persistentvolumeclaims", "default/web-scratch");
  EXPECT_EQ(kube::label(made, "a"), "b");
  EXPECT_EQ(json::get_string(made, "spec", "storageClassName"), "fast");
}

TEST_F(VolumeTest, a_claim_says_whether_it_is_unused) {
  const auto unused = [&] {
    return kube::condition_status(*api.find("persistentvolumeclaims", "default/data"), "Unused");
  };
  const auto add_pod = [&](std::string_view phase) {
    json::Value pod = parse(R"({"metadata":{"name":"web","namespace":"default"},"spec":{
      "volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"data"}}]}})");
    json::set(pod, {"status", "phase"}, json::Value(phase));
    api.put("pods", std::move(pod));
  };
  volume("disk", "1Gi");
  claim("data", "1Gi");
  add_pod("Running");
  start();
  loop.run_for(30s);
  ASSERT_EQ(phase("persistentvolumeclaims", "default/data"), "Bound");
  EXPECT_EQ(unused(), "") << "an update of the cluster does not change a claim that is in use";
  api.modify("pods", "default/web",
             [](json::Value& pod) { json::set(pod, {"status", "phase"}, "Succeeded"); });
  EXPECT_TRUE(loop.run_until([&] { return unused() == "True"; }, 10s));
  api.remove("pods", "default/web");
  add_pod("Pending");
  EXPECT_TRUE(loop.run_until([&] { return unused() == "False"; }, 10s));
  api.remove("pods", "default/web");
  EXPECT_TRUE(loop.run_until([&] { return unused() == "True"; }, 10s));
}

}  // namespace
}  // namespace tripod::controllers
