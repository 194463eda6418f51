#include "firmware/controllers/nodes/failover.h"

#include <gtest/gtest.h>

#include "firmware/controllers/nodes/node_health.h"
#include "firmware/kube/nodes/fencing.h"

namespace tripod::controllers {
namespace {

class FailoverRules : public testing::Test {
 protected:
  void set(json::Path path, std::string_view value) { json::set(pod_, path, *json::parse(value)); }
  bool moves(std::string_view persistent = "", std::string_view pod_template = "{}") const {
    const json::Value from = *json::parse(pod_template);
    const auto volume_of = [&](std::string_view) -> kube::ObjectPtr {
      if (persistent.empty()) return nullptr;
      return std::make_shared<const json::Value>(json::Object{{"spec", *json::parse(persistent)}});
    };
    return failover_obstacle({pod_, &from, volume_of}).empty();
  }

 private:
  json::Value pod_ = *json::parse(R"({
    "metadata": {"ownerReferences": [{"kind": "StatefulSet", "controller": true}]},
    "spec": {"containers": [{"volumeMounts": [{"name": "v"}]}],
             "volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": "c"}}],
             "tolerations": [{"operator": "Exists", "tolerationSeconds": 300}]}})");
};

TEST_F(FailoverRules, a_writer_moves_only_if_its_volume_can_be_fenced) {
  EXPECT_TRUE(moves());
  EXPECT_TRUE(moves(R"({"csi":{"driver":"replicated.tripod.dev","volumeHandle":"a"}})"));
  EXPECT_FALSE(moves(R"({"csi":{"driver":"other","volumeHandle":"a"}})"));
  EXPECT_FALSE(moves(R"({"nfs":{}})"));
  EXPECT_TRUE(moves(R"({"nfs":{"readOnly":true}})"));
  set({"metadata", "deletionTimestamp"}, R"("2030-01-01T00:00:00Z")");
  EXPECT_FALSE(moves(R"({"nfs":{}})"));
  set({"spec", "containers"}, R"([{"volumeMounts":[{"name":"v","readOnly":true}]}])");
  EXPECT_TRUE(moves(R"({"nfs":{}})"));
}

TEST_F(FailoverRules, a_pod_stays_with_its_local_data) {
  EXPECT_FALSE(moves(R"({"local":{"path":"/dev/sda"}})"));
  EXPECT_FALSE(moves(R"({"hostPath":{"path":"/devices"}})"));
  EXPECT_TRUE(moves(R"({"hostPath":{"path":"/etc/localtime"}})"));
}

TEST_F(FailoverRules, the_annotation_decides_about_volumes) {
  set({"metadata", "annotations", failover_annotation}, R"("true")");
  EXPECT_TRUE(moves(R"({"nfs":{}})"));
  set({"metadata", "annotations", failover_annotation}, R"("no")");
  EXPECT_FALSE(moves());
}

TEST_F(FailoverRules, an_own_toleration_counts_until_the_pod_is_evicted) {
  EXPECT_FALSE(
      moves("", R"({"spec":{"tolerations":[{"operator":"Exists","tolerationSeconds":300}]}})"));
  EXPECT_TRUE(moves("", R"({"spec":{"tolerations":[{"key":"gpu","operator":"Exists"}]}})"));
  set({"spec", "tolerations"}, R"([{"operator":"Exists"}])");
  EXPECT_FALSE(moves());
  set({"metadata", "deletionTimestamp"}, R"("2030-01-01T00:00:00Z")");
  EXPECT_TRUE(moves());
}

TEST(ReturningNode, takes_no_pod_until_it_is_active_again) {
  json::Value node = *json::parse(R"({
    "spec": {"taints": [{"key": "node.kubernetes.io/unreachable", "effect": "NoSchedule"}]},
    "status": {"conditions": [{"type": "Ready", "status": "True"}]}})");
  for (const char* phase : {"fenced", "returned", "released"}) {
    json::set(node, {"metadata", "annotations", kube::fencing::phase_annotation}, phase);
    EXPECT_FALSE(with_taints(node, false, {})) << "the taint goes while it is " << phase;
  }
  json::set(node, {"metadata", "annotations", kube::fencing::phase_annotation}, "active");
  const auto active = with_taints(node, false, {});
  ASSERT_TRUE(active);
  EXPECT_TRUE(json::get_array(*active, "spec", "taints")->empty());
}

}  // namespace
}  // namespace tripod::controllers
