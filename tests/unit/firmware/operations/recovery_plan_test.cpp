#include "firmware/operations/cluster/recovery_plan.h"

#include <gtest/gtest.h>

namespace tripod::operations {
namespace {

using protocol::DataDamage;

class Recovery : public testing::Test {
 protected:
  Board& add_absent(const std::string& name) {
    cluster.members.push_back({.name = name, .started = true});
    return cluster.boards.emplace_back(Board{.host = name, .name = name, .address = name});
  }
  Board& add_stopped(const std::string& name, const protocol::DataPosition& position) {
    Board& board = add_absent(name);
    board.status.state = protocol::ServerState::stopped;
    positions[name] = position;
    return board;
  }
  Board& add_running(const std::string& name, const protocol::DataPosition& position) {
    Board& board = add_stopped(name, position);
    board.status.state = protocol::ServerState::not_ready;
    board.status.etcd = {.applied_index = position.index};
    return board;
  }
  Result<RecoveryPlan> plan(const std::optional<std::string>& named = {}) const {
    return plan_recovery(cluster, positions, named);
  }
  std::string survivor() const { return plan().value().survivor.name; }
  static std::vector<std::string> losers(const RecoveryPlan& recovery) {
    std::vector<std::string> boards;
    boards.reserve(recovery.plan.losses.size());
    for (const Loss& loss : recovery.plan.losses) {
      EXPECT_EQ(loss.kind, LossKind::writes);
      boards.push_back(loss.board);
    }
    return boards;
  }
  std::vector<std::string> advised_commands() const {
    std::vector<std::string> commands;
    for (const Remedy& each : details_of(plan().error()).remedies)
      commands.push_back(each.command ? each.command->text() : "");
    return commands;
  }

  Cluster cluster;
  DataPositions positions;
};

using Texts = std::vector<std::string>;

TEST_F(Recovery, offers_an_outvoted_state_before_a_backup_but_never_chooses_it) {
  add_stopped("a", {.term = 3, .index = 400, .damage = DataDamage::outvoted_state});
  add_absent("b");
  EXPECT_EQ(advised_commands(), (Texts{"tripod recover a", "", "tripod restore FILE"}));
  EXPECT_EQ(plan("a").value().survivor.name, "a");
  add_running("c", {.term = 3, .index = 250});
  EXPECT_EQ(advised_commands(), (Texts{"tripod recover a", "tripod recover c"}));
  EXPECT_EQ(losers(*plan("c")), (Texts{"a", "b"}));
}

TEST_F(Recovery, prefers_a_damaged_log_with_newer_data_to_a_stale_member) {
  add_stopped("a", {.term = 3, .index = 400, .revision = 120, .damage = DataDamage::log});
  add_stopped("b", {.term = 3, .index = 390, .damage = DataDamage::log});
  add_running("c", {.term = 2, .index = 250});
  EXPECT_EQ(survivor(), "a");
  EXPECT_EQ(losers(*plan()), (Texts{"a", "b"}));
  EXPECT_EQ(plan()->plan.losses[0].kept_revision, 120);
  EXPECT_EQ(plan()->members.size(), 3);
}

TEST_F(Recovery, from_a_named_stale_member_names_the_newer_writes) {
  add_stopped("a", {.term = 3, .index = 400, .damage = DataDamage::log});
  add_running("c", {.term = 2, .index = 250});
  const RecoveryPlan recovery = plan("c").value();
  EXPECT_EQ(recovery.survivor.name, "c");
  ASSERT_EQ(losers(recovery), Texts{"a"});
  EXPECT_TRUE(recovery.plan.losses[0].text.contains("400"));
}

TEST_F(Recovery, compares_terms_before_indexes_and_prefers_a_running_member) {
  add_running("a", {.term = 2, .index = 900});
  add_stopped("b", {.term = 3, .index = 400, .damage = DataDamage::log});
  add_running("c", {.term = 3, .index = 400});
  add_absent("d");
  EXPECT_EQ(survivor(), "c");
  EXPECT_EQ(losers(*plan()), (Texts{"b", "d"}));
}

TEST_F(Recovery, compares_only_indexes_with_a_board_that_reports_no_position) {
  add_running("a", {.index = 900});
  positions.clear();
  add_running("b", {.term = 3, .index = 400});
  EXPECT_EQ(survivor(), "a");
}

TEST_F(Recovery, goes_on_from_the_longest_of_three_damaged_logs) {
  add_stopped("a", {.term = 3, .index = 390, .damage = DataDamage::log});
  add_stopped("b", {.term = 3, .index = 500, .damage = DataDamage::state});
  add_stopped("c", {.term = 3, .index = 400, .damage = DataDamage::log});
  EXPECT_EQ(survivor(), "c");
  EXPECT_EQ(losers(*plan()), (Texts{"a", "b", "c"}));
  EXPECT_FALSE(plan("b"));
}

TEST_F(Recovery, is_refused_while_the_newest_board_cannot_start) {
  add_stopped("a", {.term = 3, .index = 400}).status.settings_problem = "line 3";
  add_running("b", {.term = 3, .index = 250});
  ASSERT_FALSE(plan());
  EXPECT_EQ(advised_commands(), (Texts{"tripod config edit a", "tripod recover b"}));
  EXPECT_FALSE(plan("a"));
  EXPECT_EQ(losers(plan("b").value()), Texts{"a"});
}

TEST_F(Recovery, is_refused_if_a_stopped_board_cannot_tell_what_it_has) {
  add_stopped("a", {});
  positions.clear();
  add_running("b", {.term = 3, .index = 250});
  ASSERT_FALSE(plan());
  EXPECT_EQ(advised_commands(), (Texts{"tripod recover a", "tripod recover b"}));
}

TEST_F(Recovery, advises_a_backup_only_after_the_boards_that_may_have_data) {
  add_stopped("a", {.damage = DataDamage::state});
  add_absent("b");
  add_stopped("c", {.term = 3, .index = 400});
  ASSERT_FALSE(plan());
  EXPECT_EQ(advised_commands(), (Texts{"", "tripod logs c", "tripod restore FILE"}));
}

}  // namespace
}  // namespace tripod::operations
