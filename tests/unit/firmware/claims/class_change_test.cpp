#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <format>

#include "firmware/claims/volumes/class_change_plan.h"
#include "firmware/node/health/claim_listing.h"

namespace tripod::operations {
namespace {

using testing::ElementsAre;
using testing::Field;
using testing::HasSubstr;

class ClassChangePlanTest : public testing::Test {
 protected:
  /// The size, or the refusal.
  std::string outcome() const {
    const Result<ClassChangePlan> plan = plan_class_change(facts_, std::nullopt);
    return plan ? volume_size_text(plan->size_bytes) : plan.error().message;
  }

  ClassChangeFacts facts_{
      .claim = *json::parse(R"({"spec":{"resources":{"requests":{"storage":"100Mi"}}}})"),
      .board = "a",
      .spare_bytes = {{"a", 1 << 30}, {"b", 1 << 30}},
      .pods = json::parse(R"([{"metadata":{"name":"db-0"},"spec":{}}])")->as_array(),
      .nodes = json::parse(R"([{"metadata":{"name":"a","labels":{"stick":"yes"}}},
                               {"metadata":{"name":"b"}}])")
                   ->as_array()};
};

TEST_F(ClassChangePlanTest, the_size_is_the_request_unless_bytes_or_inodes_need_more) {
  EXPECT_EQ(outcome(), "100Mi");
  facts_.used_bytes = 112 << 20;
  EXPECT_EQ(outcome(), "320Mi");
  facts_.files = 32768;
  EXPECT_EQ(outcome(), "640Mi");  // twice that does not fit
}

TEST_F(ClassChangePlanTest, its_own_board_and_one_other_need_room) {
  facts_.spare_bytes = {{"a", 1 << 30}, {"b", 0}, {"c", 100 << 20}};
  EXPECT_EQ(outcome(), "100Mi");
  facts_.spare_bytes["c"] = 99 << 20;
  EXPECT_THAT(outcome(), HasSubstr("choose a size from 32Mi to 99Mi"));
  facts_.spare_bytes["a"] = 0;
  EXPECT_THAT(outcome(), HasSubstr("does not fit on a, where volumes may take 0 MiB more; free"));
  facts_.spare_bytes = {{"a", 1 << 30}};
  EXPECT_THAT(outcome(), HasSubstr("needs two boards"));
}

TEST_F(ClassChangePlanTest, a_pod_must_be_able_to_return_and_should_be_able_to_fail_over) {
  EXPECT_THAT(plan_class_change(facts_, {}).value().plan.notes, ElementsAre());
  json::set(facts_.pods[0], {"spec", "nodeSelector", "stick"}, "yes");
  EXPECT_THAT(plan_class_change(facts_, {}).value().plan.notes,
              ElementsAre(HasSubstr("will not fail over")));
  json::set(facts_.nodes[0], {"spec", "unschedulable"}, true);
  EXPECT_THAT(outcome(), HasSubstr("could not start again on a"));
}

TEST_F(ClassChangePlanTest, flux_and_a_lack_of_votes_are_named_beforehand) {
  facts_.has_spare_vote = false;
  json::set(facts_.claim, {"metadata", "labels", "kustomize.toolkit.fluxcd.io/name"}, "apps");
  EXPECT_THAT(plan_class_change(facts_, {}).value().plan.notes,
              ElementsAre(HasSubstr("Kustomization apps first"), HasSubstr("witness")));
  json::set(facts_.claim, {"metadata", "annotations", "kustomize.toolkit.fluxcd.io/force"},
            "enabled");
  EXPECT_THAT(outcome(), HasSubstr("by force"));
}

TEST(ClassChangePods, a_pod_whose_successor_would_wait_is_not_deleted) {
  const json::Value claim = *json::parse(R"({"metadata":{"namespace":"shop","name":"db"}})");
  const auto other = std::make_shared<scheduler::PodInfo>();
  const auto user = std::make_shared<scheduler::PodInfo>();
  other->key = "shop/db-0";
  user->key = "shop/db-1";
  user->claims = {"db"};
  const auto next = std::make_shared<apps::NewPod>();
  std::vector<apps::Workload> all(1);
  all[0].pods = {{.info = other, .ordinal = 0}, {.info = user, .next = next, .ordinal = 1}};
  EXPECT_FALSE(check_successors(all, claim));
  all[0].pods[0].is_ready = true;
  EXPECT_TRUE(check_successors(all, claim));
  next->obstacle = apps::Finding(apps::Cause::absent_source, "the Secret db");
  EXPECT_FALSE(check_successors(all, claim));
  all[0].pods[0].state = apps::Pod::State::missing;
  EXPECT_TRUE(check_no_pod_is_missing(all, claim));
  all[0].pods[1].state = apps::Pod::State::missing;
  EXPECT_FALSE(check_no_pod_is_missing(all, claim));
}

TEST(ClassChangeListing, a_backup_sees_one_volume_of_the_claim_at_each_step) {
  for (const auto& [bound, old_uid] : {std::pair("old", "1"), {"new", "1"}, {"new", "replaced"}}) {
    const auto claims = json::parse(std::format(
        R"({{"items":[{{"metadata":{{"uid":"1"}},"spec":{{"volumeName":"{}"}}}}]}})", bound));
    auto volumes = json::parse(R"({"items":[
      {"metadata":{"name":"old",
                   "annotations":{"pv.kubernetes.io/provisioned-by":"tripod.dev/local"}},
       "spec":{"local":{"path":"/old"},"persistentVolumeReclaimPolicy":"Retain"}},
      {"metadata":{"name":"new"},"spec":{"claimRef":{"uid":"1"},
       "csi":{"driver":"replicated.tripod.dev","volumeHandle":"new"}}}]})");
    json::set(json::ensure_array(*volumes, {"items"})[0], {"spec", "claimRef", "uid"}, old_uid);
    const protocol::ClaimListing listing = node::parse_claims(*claims, *volumes, {});
    EXPECT_THAT(listing.claims, ElementsAre(Field(&protocol::Claim::volume, bound)));
    EXPECT_EQ(listing.unclaimed_paths.empty(), std::string_view(bound) == "old");
    EXPECT_EQ(listing.old_data.empty(), std::string_view(old_uid) == "1");
  }
}

TEST(ManifestAdvice, a_template_is_replicated_by_the_provisioner_of_its_class) {
  const auto advice = [](std::string_view provisioner) {
    const json::Value sets = *json::parse(R"({"items":[{"metadata":{"name":"db"},"spec":{
        "volumeClaimTemplates":[{"metadata":{"name":"data"},
                                 "spec":{"storageClassName":"longhorn"}}]}}]})");
    const json::Value classes = *json::parse(std::format(
        R"({{"items":[{{"metadata":{{"name":"longhorn"}},"provisioner":"{}"}}]}})", provisioner));
    return manifest_advice(*json::parse(R"({"metadata":{"name":"data-db-0"}})"), sets, classes)
        .sentences;
  };
  EXPECT_THAT(advice("replicated.tripod.dev"), testing::IsEmpty());
  EXPECT_THAT(advice("tripod.dev/local"), testing::Contains(HasSubstr("follow its template")));
}

}  // namespace
}  // namespace tripod::operations
