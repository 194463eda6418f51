// The plans of `adopt`, `restore`, `update`, `disk remove` and `selftest`.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "firmware/operations/setup/adoption_plan.h"
#include "firmware/operations/setup/restore_plan.h"
#include "firmware/operations/status/plans.h"
#include "firmware/operations/updates/update_plan.h"

namespace tripod::operations {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

/// A card whose server does not run. It is blank without a name.
Board stopped_card(const std::string& name) {
  Board board;
  board.host = "10.0.0.9";
  board.name = name;
  board.status.model = "raspberry-pi-4";
  board.status.state = protocol::ServerState::stopped;
  return board;
}

Member started_member(const std::string& name) {
  return {.name = name, .address = "10.0.0.9", .connected = true, .started = true};
}

TextList subjects_of(const Plan& plan, LossKind kind) {
  TextList subjects;
  for (const Loss& loss : plan.losses) {
    if (loss.kind == kind) subjects.push_back(loss.subject);
  }
  return subjects;
}

RestoreFacts restore_onto(const std::vector<Board>& boards) {
  RestoreFacts facts{.boards = boards};
  for (const Board& board : boards) {
    facts.wanted.push_back(started_member(std::format("board-{}", facts.wanted.size() + 1)));
    (board.name.empty() ? facts.found.spares : facts.found.boards).push_back(board);
  }
  return facts;
}

TEST(setup_plans, a_restore_names_each_board_whose_data_it_erases_and_the_alternative) {
  const auto plan = plan_restore(
      restore_onto({stopped_card("board-1"), stopped_card(""), stopped_card("board-3")}));
  ASSERT_TRUE(plan);
  EXPECT_TRUE(plan->loses(LossKind::cluster_state));
  EXPECT_THAT(subjects_of(*plan, LossKind::board_data), ElementsAre("board-1", "board-3"));
  EXPECT_THAT(plan->text(), HasSubstr("on board-1, board-3. To keep them, recover"));
}

TEST(setup_plans, a_restore_onto_blank_boards_loses_writes_unless_it_makes_a_copy) {
  RestoreFacts facts = restore_onto({stopped_card("")});
  EXPECT_TRUE(plan_restore(facts)->loses(LossKind::cluster_state));
  EXPECT_THAT(plan_restore(facts)->text(), Not(HasSubstr("recover")));
  facts.copy_note = "The original runs.";
  EXPECT_THAT(plan_restore(facts)->losses, IsEmpty());
}

TEST(setup_plans, a_refused_restore_offers_recovery_while_a_board_has_data) {
  const auto remedies_for = [](const Board& board) {
    const Error refusal = refuse("too few boards").error();
    return details_of(offer_recovery(restore_onto({board}).found, refusal).error()).remedies;
  };
  EXPECT_THAT(remedies_for(stopped_card("")), IsEmpty());
  const auto remedies = remedies_for(stopped_card("board-1"));
  ASSERT_EQ(remedies.size(), 1U);
  EXPECT_THAT(remedies[0].text(), HasSubstr("tripod recover"));
}

TEST(setup_plans, a_restore_refuses_a_machine_that_lacks_its_address) {
  Board machine = stopped_card("");
  machine.status.model.clear();
  const auto plan = plan_restore(restore_onto({machine}));
  ASSERT_FALSE(plan);
  EXPECT_EQ(details_of(plan.error()).field, "address");
}

TEST(setup_plans, an_adoption_loses_the_state_of_a_cluster_that_has_run_and_is_gone) {
  AdoptionFacts facts{
      .found = {}, .wanted = {started_member("board-1")}, .boards = {stopped_card("")}};
  EXPECT_THAT(plan_adoption(facts)->losses, IsEmpty());
  facts.has_run = true;
  EXPECT_TRUE(plan_adoption(facts)->loses(LossKind::cluster_state));
  facts.found.members = {started_member("board-2")};
  EXPECT_THAT(plan_adoption(facts)->losses, IsEmpty());
}

TEST(setup_plans, an_update_of_a_member_stops_the_api_of_a_small_cluster) {
  Cluster cluster;
  cluster.members = {started_member("board-1")};
  const auto stops_api = [&](const std::string& board) {
    return std::ranges::contains(plan_update(cluster, {board}).pauses, PauseKind::api,
                                 &Pause::kind);
  };
  EXPECT_TRUE(stops_api("board-1"));
  EXPECT_FALSE(stops_api("worker-1"));
}

TEST(setup_plans, a_path_that_no_board_removes_is_refused_before_the_question) {
  for (const char* path : {"etcd", "volumes", "volumes/", "", "host/../etcd", "log//a"})
    EXPECT_FALSE(plan_disk_removal(stopped_card("board-1"), path, {})) << path;
  const Plan claims{.losses = {{.kind = LossKind::claim_data, .subject = "shop/db"}}};
  const auto plan = plan_disk_removal(stopped_card("board-1"), "volumes/a", claims);
  ASSERT_TRUE(plan);
  EXPECT_THAT(subjects_of(*plan, LossKind::files), ElementsAre("volumes/a"));
  EXPECT_THAT(subjects_of(*plan, LossKind::claim_data), ElementsAre("shop/db"));
}

TEST(setup_plans, a_selftest_resets_a_card_unless_that_is_declined) {
  const auto plan = plan_resets({}, stopped_card("board-1"), {});
  ASSERT_TRUE(plan);
  EXPECT_TRUE(std::ranges::contains(plan->pauses, "board-1", &Pause::subject));
  EXPECT_FALSE(plan_resets({}, stopped_card("board-1"), {.no_reboot = true}));
}

}  // namespace
}  // namespace tripod::operations
