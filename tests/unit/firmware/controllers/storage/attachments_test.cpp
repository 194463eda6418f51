#include "firmware/controllers/storage/attachments.h"

#include "tests/unit/firmware/controllers/cluster.h"

namespace tripod::controllers {
namespace {

struct AttachmentTest : ClusterTest {
  void SetUp() override {
    add_node("node-1");
    add_node("node-2");
    add_disk();
    api.put("persistentvolumeclaims", parse(R"({"metadata":{"name":"data","namespace":"default"},
      "spec":{"volumeName":"disk","accessModes":["ReadWriteOnce"]}})"));
  }
  void add_disk() {
    api.put("persistentvolumes", parse(R"({"metadata":{"name":"disk"},"spec":{
      "accessModes":["ReadWriteOnce"],"capacity":{"storage":"1Gi"},
      "csi":{"driver":"csi.example.com","volumeHandle":"h1"}}})"));
  }
  void pod(std::string_view name, std::string_view node) {
    api.put("pods",
            parse(std::format(R"({{"metadata":{{"name":"{}","namespace":"default"}},"spec":{{
      "nodeName":"{}","volumes":[{{"name":"v","persistentVolumeClaim":{{"claimName":"data"}}}}]}}}})",
                              name, node)));
  }
  /// What the external-attacher does.
  void attach_all() {
    for (const json::Value& each : api.list("volumeattachments")) {
      api.modify("volumeattachments", kube::name_of(each),
                 [](json::Value& object) { json::set(object, {"status", "attached"}, true); });
    }
  }
  std::string nodes_with_it() {
    std::string text;
    for (const json::Value& each : api.list("volumeattachments"))
      text += json::get_string(each, "spec", "nodeName");
    return text;
  }
  std::size_t reported(std::string_view node) {
    const json::Array* list =
        json::get_array(*api.find("nodes", node), "status", "volumesAttached");
    return list ? list->size() : 0;
  }
  void use(bool in_use) {
    api.modify("nodes", "node-1", [&](json::Value& node) {
      json::set(node, {"status", "volumesInUse"},
                parse(in_use ? R"(["kubernetes.io/csi/csi.example.com^h1"])" : "[]"));
    });
  }
};

TEST_F(AttachmentTest, what_somebody_else_attached_stays) {
  api.put("volumeattachments", parse(R"({"metadata":{"name":"mine"},"spec":{
      "attacher":"csi.example.com","nodeName":"node-1","source":{"persistentVolumeName":"disk"}}})"));
  start();
  loop.run_for(30s);
  EXPECT_EQ(nodes_with_it(), "node-1");
}

TEST_F(AttachmentTest, a_volume_follows_its_pod_once_the_first_node_has_let_go) {
  pod("one", "node-1");
  start();
  ASSERT_TRUE(loop.run_until([&] { return nodes_with_it() == "node-1"; }, 30s));
  // sha256 of "h1csi.example.comnode-1": kubelets compute the same.
  EXPECT_EQ(kube::name_of(api.list("volumeattachments")[0]),
            "csi-d12e2b5a7163ed6e8513a6deaf72d20e303b133e985c4afbeb666f8233bded01");
  EXPECT_EQ(reported("node-1"), 0U);
  attach_all();
  ASSERT_TRUE(loop.run_until([&] { return reported("node-1") == 1; }, 30s));
  use(true);
  pod("two", "node-2");
  ASSERT_TRUE(loop.run_until([&] { return count_events("FailedAttachVolume") > 0; }, 30s));
  api.remove("pods", "default/one");
  loop.run_for(10s);
  EXPECT_EQ(nodes_with_it(), "node-1");
  use(false);
  ASSERT_TRUE(loop.run_until([&] { return nodes_with_it() == "node-2"; }, 30s));
  EXPECT_EQ(reported("node-1"), 0U);
}

TEST_F(AttachmentTest, a_claim_may_be_bound_after_its_pod_was_seen) {
  api.remove("persistentvolumes", "disk");
  pod("one", "node-1");
  start();
  loop.run_for(5s);
  EXPECT_EQ(nodes_with_it(), "");
  add_disk();
  ASSERT_TRUE(loop.run_until([&] { return nodes_with_it() == "node-1"; }, 30s));
}

TEST_F(AttachmentTest, a_node_that_is_silent_for_long_loses_it) {
  pod("one", "node-1");
  start();
  ASSERT_TRUE(loop.run_until([&] { return nodes_with_it() == "node-1"; }, 30s));
  attach_all();
  use(true);
  api.modify("nodes", "node-1", [&](json::Value& node) {
    kube::set_condition(node, {.type = "Ready", .status = "Unknown", .reason = {}, .message = {}},
                        loop.wall_now());
  });
  api.remove("pods", "default/one");
  loop.run_for(300s);
  EXPECT_EQ(nodes_with_it(), "node-1");
  ASSERT_TRUE(loop.run_until([&] { return nodes_with_it().empty(); }, 120s));
}

TEST_F(AttachmentTest, the_pod_hears_why_its_volume_does_not_come) {
  pod("one", "node-1");
  start();
  ASSERT_TRUE(loop.run_until([&] { return nodes_with_it() == "node-1"; }, 30s));
  api.modify("volumeattachments", kube::name_of(api.list("volumeattachments")[0]),
             [](json::Value& object) {
               json::set(object, {"status", "attachError", "message"}, "the disk is on fire");
             });
  ASSERT_TRUE(loop.run_until([&] { return count_events("FailedAttachVolume") > 0; }, 30s));
}

TEST_F(AttachmentTest, drivers_that_attach_nothing_are_left_alone) {
  api.put("csidrivers",
          parse(R"({"metadata":{"name":"csi.example.com"},"spec":{"attachRequired":false}})"));
  pod("one", "node-1");
  start();
  loop.run_for(10s);
  EXPECT_EQ(nodes_with_it(), "");
}

TEST_F(AttachmentTest, a_claim_that_names_the_volume_of_another_namespace_attaches_nothing) {
  start();
  ASSERT_TRUE(loop.run_until(
      [&] { return json::find(*api.find("persistentvolumes", "disk"), "spec", "claimRef"); }, 30s));
  api.put("persistentvolumeclaims", parse(R"({"metadata":{"name":"data","namespace":"tenant"},
      "spec":{"volumeName":"disk","accessModes":["ReadWriteOnce"]}})"));
  api.put("pods", parse(R"({"metadata":{"name":"x","namespace":"tenant"},"spec":{
      "nodeName":"node-2","volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"data"}}]}})"));
  loop.run_for(5s);
  EXPECT_EQ(nodes_with_it(), "");
  pod("one", "node-1");
  ASSERT_TRUE(loop.run_until([&] { return nodes_with_it() == "node-1"; }, 30s));
}

TEST_F(AttachmentTest, a_volume_for_many_nodes_is_attached_to_each) {
  add_node("node-3");
  pod("first", "node-1");
  start();
  ASSERT_TRUE(loop.run_until([&] { return nodes_with_it() == "node-1"; }, 30s));
  const auto is_shared_with = [&](std::string_view node, std::string_view mode) {
    api.modify("persistentvolumes", "disk", [&](json::Value& object) {
      json::set(object, {"spec", "accessModes"},
                parse(std::format(R"(["ReadWriteOnce","{}"])", mode)));
    });
    loop.run_for(1s);
    pod(node, node);
    return loop.run_until([&] { return nodes_with_it().contains(node); }, 30s);
  };
  EXPECT_TRUE(is_shared_with("node-2", "ReadWriteMany"));
  EXPECT_TRUE(is_shared_with("node-3", "ReadOnlyMany"));
  EXPECT_EQ(api.list("volumeattachments").size(), 3U);
}

}  // namespace
}  // namespace tripod::controllers
