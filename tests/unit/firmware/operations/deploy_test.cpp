#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <format>

#include "firmware/operations/deploy/deploy_plan.h"
#include "platform/yaml/yaml.h"

namespace tripod::operations {
namespace {

using testing::ElementsAre;
using testing::Field;
using testing::IsEmpty;

constexpr std::string_view pod_template = "{template: {spec: {containers: [{image: a}]}}}";

/// The cluster has it as the manifest does.
DeployedObject deployed(std::string_view version, std::string_view kind,
                        std::string_view spec = "{}") {
  const json::Value object =
      yaml::parse(std::format("{{apiVersion: {}, kind: {}, metadata: {{namespace: shop, name: web, "
                              "uid: own}}, spec: {}}}",
                              version, kind, spec))
          .value()
          .value;
  return {.object = object, .stored = object, .applied = object};
}

Plan plan_removal(std::vector<DeployedObject> manifest) {
  for (DeployedObject& each : manifest) each.action = choose_for_removal(each, {}).value();
  return plan_deployment(manifest);
}

Plan plan_apply(DeployedObject each) {
  each.action = choose_for_apply(each);
  return plan_deployment(std::span(&each, 1));
}

TEST(DeployPlan, a_removal_loses_objects_and_stops_workloads_but_keeps_claims) {
  DeployedObject absent = deployed("v1", "Secret");
  absent.stored = nullptr;
  const Plan plan = plan_removal({deployed("apps/v1", "Deployment", pod_template),
                                  deployed("v1", "PersistentVolumeClaim"), absent});
  EXPECT_THAT(plan.losses, ElementsAre(Field(&Loss::subject, "Deployment.apps/shop/web")));
  EXPECT_THAT(plan.pauses, ElementsAre(Field(&Pause::is_lasting, true)));
  EXPECT_FALSE(plan.loses(LossKind::claim_data));
}

TEST(DeployPlan, an_operator_may_delete_the_data_of_its_object) {
  EXPECT_TRUE(plan_removal({deployed("db.test/v1", "Database")}).loses(LossKind::claim_data));
  EXPECT_FALSE(
      plan_removal({deployed("networking.k8s.io/v1", "Ingress")}).loses(LossKind::claim_data));
}

TEST(DeployPlan, the_owner_of_a_claim_is_not_removed) {
  const json::Value claim =
      yaml::parse("metadata: {name: data, ownerReferences: [{uid: own}]}").value().value;
  EXPECT_FALSE(choose_for_removal(deployed("v1", "ConfigMap"), std::span(&claim, 1)));
  EXPECT_FALSE(
      choose_for_removal(deployed("apps/v1", "StatefulSet",
                                  "{persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}}"),
                         {}));
}

TEST(DeployPlan, only_a_new_template_stops_pods) {
  DeployedObject web = deployed("apps/v1", "Deployment", pod_template);
  json::set(web.applied, {"spec", "replicas"}, 3);
  EXPECT_THAT(plan_apply(web).pauses, IsEmpty());
  json::set(web.applied, {"spec", "template", "spec", "hostname"}, "other");
  EXPECT_THAT(plan_apply(web).pauses, ElementsAre(Field(&Pause::is_lasting, false)));
}

TEST(DeployPlan, fewer_replicas_lose_their_claims_if_the_policy_deletes_them) {
  DeployedObject db = deployed("apps/v1", "StatefulSet", "{replicas: 3}");
  json::set(db.applied, {"spec", "replicas"}, 2);
  EXPECT_THAT(plan_apply(db).losses, IsEmpty());
  json::set(db.applied, {"spec", "persistentVolumeClaimRetentionPolicy", "whenScaled"}, "Delete");
  EXPECT_TRUE(plan_apply(db).loses(LossKind::claim_data));
  json::set(db.applied, {"spec", "replicas"}, 3);
  EXPECT_THAT(plan_apply(db).losses, IsEmpty());
}

}  // namespace
}  // namespace tripod::operations
