#include "firmware/claims/volumes/volume_plans.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "firmware/backup/restore/restore_folders.h"
#include "firmware/claims/volumes/losses.h"

namespace tripod::operations {
namespace {

using health::Presence;
using protocol::Claim;

json::Value running_pod(std::string_view owner_kind) {
  return *json::parse(std::format(
      R"({{"metadata":{{"namespace":"shop","name":"db-0","ownerReferences":[
          {{"apiVersion":"apps/v1","kind":"{}","name":"db","uid":"1","controller":true}}]}},
          "spec":{{"nodeName":"a"}},"status":{{"phase":"Running"}}}})",
      owner_kind));
}

ClaimRestoreFacts local_restore() {
  return {.claim = "shop/db", .board = "a", .new_board = "a", .has_files = true, .bytes = 4096};
}

Volume volume_in(std::string state) {
  Volume volume{.claim = "shop/db"};
  volume.state = std::move(state);
  volume.size_bytes = 1000;
  volume.copies = {{"a", true, true}};
  return volume;
}

health::InventoryEntry folder_on_a(std::string claim, std::string path, Presence presence) {
  return {
      {.claim = std::move(claim), .kind = Claim::Kind::local, .node = "a", .path = std::move(path)},
      presence,
      {"a"}};
}

TEST(ClaimRestorePlan, sets_the_present_files_aside_and_needs_room_for_both) {
  ClaimRestoreFacts facts = local_restore();
  EXPECT_THAT(plan_claim_restore(facts, {}).value().losses, testing::IsEmpty());
  facts.lacking_bytes = 1;
  EXPECT_FALSE(plan_claim_restore(facts, {}));
}

TEST(ClaimRestorePlan, loses_files_that_cannot_be_set_aside_unless_the_claim_moves) {
  ClaimRestoreFacts facts = local_restore();
  facts.why_not_kept = "an old board";
  const Plan plan = plan_claim_restore(facts, {}).value();
  ASSERT_EQ(plan.losses.size(), 1U);
  EXPECT_EQ(plan.losses[0].subject, "shop/db");
  EXPECT_EQ(plan.losses[0].bytes, 4096U);
  facts.new_board = "b";
  EXPECT_FALSE(plan_claim_restore(facts, {}).value().loses(LossKind::claim_data));
}

TEST(ClaimRestorePlan, stops_only_pods_that_return_and_only_if_asked) {
  ClaimRestoreFacts facts = local_restore();
  facts.pods = {running_pod("StatefulSet")};
  EXPECT_EQ(details_of(plan_claim_restore(facts, {}).error()).override_flag, "stop-pods");
  EXPECT_EQ(plan_claim_restore(facts, {.stop_pods = true}).value().pauses.at(0).subject,
            "shop/db-0");
  EXPECT_TRUE(plan_claim_restore(facts, {.if_lost = true}).value().losses.empty());
  facts.holds_are_known = refuse("an old board");
  EXPECT_FALSE(plan_claim_restore(facts, {.stop_pods = true}));
  facts.holds_are_known = {};
  facts.pods = {running_pod("Job")};
  EXPECT_FALSE(plan_claim_restore(facts, {.stop_pods = true}));
}

TEST(ClaimRestorePlan, a_volume_must_take_the_data_and_be_lost_if_that_is_asked) {
  ClaimRestoreFacts facts{.claim = "shop/db",
                          .why_not_kept = "it is off",
                          .saved_bytes = 1000,
                          .volume = volume_in("Unavailable")};
  EXPECT_TRUE(plan_claim_restore(facts, {}).value().loses(LossKind::claim_data));
  EXPECT_EQ(details_of(plan_claim_restore(facts, {.if_lost = true}).error()).field, "if-lost");
  facts.volume = volume_in("Lost");
  EXPECT_TRUE(plan_claim_restore(facts, {.if_lost = true}).value().losses.empty());
  facts.volume->copies.push_back({"b", false, false});
  EXPECT_EQ(plan_claim_restore(facts, {.if_lost = true}).value().losses.at(0).board, "b");
  facts.saved_bytes = 1001;
  EXPECT_FALSE(plan_claim_restore(facts, {}));
}

TEST(VolumePlans, only_an_offline_volume_is_promoted_and_only_an_idle_one_repaired) {
  EXPECT_TRUE(plan_promotion(volume_in("Lost"), "b").value().loses(LossKind::claim_data));
  EXPECT_FALSE(plan_promotion(volume_in("Lost"), refuse("no copy")));
  EXPECT_FALSE(plan_promotion(volume_in("Healthy"), "b"));
  Volume damaged = volume_in("Damaged");
  EXPECT_TRUE(plan_repair(damaged, false).value().loses(LossKind::files));
  EXPECT_FALSE(plan_repair(damaged, true));
  damaged.mounted = true;
  EXPECT_FALSE(plan_repair(damaged, false));
  EXPECT_FALSE(plan_repair(volume_in("Lost"), false));
}

TEST(OldDataPlan, keeps_what_may_be_the_only_data) {
  OldDataFacts facts{
      "shop/db", {KeptData{.bytes = 7}}, folder_on_a("shop/db", "/v", Presence::present)};
  EXPECT_EQ(plan_old_data_removal(facts, true).value().losses.at(0).bytes, 7U);
  facts.kept[0].warning = "They may be newer.";
  EXPECT_FALSE(plan_old_data_removal(facts, true));
  EXPECT_THAT(plan_old_data_removal(facts, false).value().notes,
              testing::Contains("They may be newer."));
  facts.state = "Damaged";
  EXPECT_FALSE(plan_old_data_removal(facts, false));
  EXPECT_FALSE(plan_old_data_removal({"shop/db"}, false));
}

TEST(AsidePlan, renames_a_foreign_folder_only_if_the_saved_files_can_take_its_place) {
  const std::string path = "/data/volumes/shop/db/pvc-1";
  RepositoryBackup backup;
  backup.index.claims = {{.claim = "shop/db", .path = path, .used_bytes = 100}};
  Board board;
  board.folders.directories = {{"/data/volumes", 1000, 500, {{.path = path}}}};
  const AsidePlan aside = plan_setting_aside(backup, {board});
  EXPECT_EQ(aside.folders.size(), 1U);
  EXPECT_TRUE(aside.plan.losses.empty());
  board.folders.directories[0].free_bytes = 100;
  EXPECT_TRUE(plan_setting_aside(backup, {board}).folders.empty());
}

TEST(ClaimLosses, are_the_data_that_only_that_board_or_folder_has) {
  health::Inventory inventory{
      {folder_on_a("shop/db", "/data/volumes/shop/db/pvc-1", Presence::unknown),
       folder_on_a("shop/db2", "/data/volumes/shop/db2/pvc-2", Presence::missing),
       {.claim = {.claim = "shop/both"}, .boards = {"a", "b"}}},
      {{"a", "/mnt/old/x/pvc-3"}, {"b", "/mnt/old/y/pvc-4"}}};
  const auto subjects = [](const BoardData& data) {
    std::vector<std::string> all;
    const Plan plan = plan_losses(data);
    std::ranges::transform(plan.losses, std::back_inserter(all), &Loss::subject);
    return all;
  };
  EXPECT_THAT(subjects(data_only_on(inventory, "a")),
              testing::ElementsAre("shop/db", "/mnt/old/x/pvc-3"));
  EXPECT_THAT(subjects(data_below(inventory, "a", absolute_path("/data", "volumes/shop/db"))),
              testing::ElementsAre("shop/db"));
  EXPECT_THAT(
      subjects(data_below(inventory, "a", absolute_path("/data", "host/mnt/old/x/pvc-3/file"))),
      testing::ElementsAre("/mnt/old/x/pvc-3"));
  EXPECT_EQ(plan_losses({.claims_error = "no quorum", .folders_error = "off"}).notes.size(), 2U);
}

}  // namespace
}  // namespace tripod::operations
