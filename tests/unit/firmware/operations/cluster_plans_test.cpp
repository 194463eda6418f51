// What the commands that stop, erase and add boards promise before they act.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "firmware/operations/cluster/address_plan.h"
#include "firmware/operations/cluster/keys_plan.h"
#include "firmware/operations/cluster/membership_plan.h"
#include "firmware/operations/cluster/power_plan.h"

namespace tripod::operations {
namespace {

using testing::HasSubstr;

constexpr Overrides forced{.force = true};

/// Of its `size` members, the first `up` are ready.
Cluster members_of(int size, int up) {
  Cluster cluster;
  for (int number = 1; number <= size; ++number) {
    const std::string name = std::format("board-{}", number);
    const std::string address = std::format("192.168.1.{}", 10 + number);
    Board board{.host = address, .name = name, .address = address};
    if (number <= up) board.status.state = protocol::ServerState::ready;
    board.status.role = BoardRole::member;
    board.status.network.addresses = {address + "/24"};
    cluster.boards.push_back(board);
    cluster.members.push_back({.name = name, .address = address, .connected = number <= up});
  }
  return cluster;
}

Board spare_at(const std::string& host) {
  Board board{.host = host};
  board.status.state = protocol::ServerState::ready;
  board.status.role = BoardRole::member;
  board.status.network.addresses = {host + "/24"};
  return board;
}

bool pauses_api(const Plan& plan) {
  return std::ranges::contains(plan.pauses, PauseKind::api, &Pause::kind);
}

std::vector<Change> changes_of_all(const Cluster& cluster) {
  std::vector<Change> changes;
  changes.reserve(cluster.boards.size());
  for (const Board& board : cluster.boards) changes.push_back({.board = board});
  return changes;
}

TEST(PowerPlan, reboot_pauses_the_api_unless_a_vote_is_spare) {
  for (const int size : {1, 2, 3, 5}) {
    const Cluster cluster = members_of(size, size);
    EXPECT_EQ(plan_reboot(cluster, cluster.boards, {}).has_value(), size != 2);
    const Plan plan = plan_reboot(cluster, cluster.boards, forced).value();
    EXPECT_EQ(pauses_api(plan), size < 3) << size;
    EXPECT_TRUE(plan.losses.empty());
  }
}

TEST(PowerPlan, reboot_refuses_for_a_later_board) {
  Cluster cluster = members_of(3, 2);
  std::ranges::reverse(cluster.boards);
  EXPECT_TRUE(plan_reboot(cluster, {cluster.boards[0]}, {}));
  const auto plan = plan_reboot(cluster, cluster.boards, {});
  ASSERT_FALSE(plan);
  EXPECT_EQ(details_of(plan.error()).override_flag, "force");
}

TEST(PowerPlan, a_witness_does_not_keep_the_api_up) {
  Cluster cluster = members_of(3, 3);
  cluster.boards[1].role = cluster.boards[2].role = BoardRole::witness;
  EXPECT_TRUE(pauses_api(plan_shutdown(cluster, cluster.boards[0], {}).value()));
  EXPECT_FALSE(pauses_api(plan_shutdown(cluster, cluster.boards[1], {}).value()));
}

TEST(PowerPlan, reset_risks_the_state_only_by_force_and_says_so) {
  for (const auto& [size, up, is_safe] :
       {std::tuple(1, 1, false), std::tuple(2, 1, false), std::tuple(2, 2, true),
        std::tuple(3, 2, false), std::tuple(3, 3, true), std::tuple(5, 3, false)}) {
    SCOPED_TRACE(std::format("{} of {} are up", up, size));
    const Cluster cluster = members_of(size, up);
    EXPECT_EQ(plan_reset(cluster, cluster.boards[0], {}).has_value(), is_safe);
    const Plan plan = plan_reset(cluster, cluster.boards[0], forced).value();
    EXPECT_TRUE(plan.loses(LossKind::board_data));
    EXPECT_EQ(plan.loses(LossKind::cluster_state), !is_safe);
    EXPECT_EQ(pauses_api(plan), !is_safe);
  }
}

TEST(MembershipPlan, removal_needs_a_quorum_of_those_that_stay) {
  const Cluster cluster = members_of(3, 2);
  EXPECT_TRUE(plan_removal(cluster, "board-3", {}).value().loses(LossKind::board_data));
  EXPECT_FALSE(plan_removal(cluster, "board-1", forced));
  EXPECT_TRUE(plan_removal(members_of(2, 2), "board-1", {}));
  EXPECT_FALSE(plan_removal(members_of(1, 1), "board-1", forced));
}

TEST(MembershipPlan, only_a_replacement_loses_data) {
  Cluster cluster = members_of(3, 2);
  cluster.spares = {spare_at("192.168.1.13")};
  const JoinPlan replaced = plan_join(cluster, cluster.members[2], false, {}).value();
  EXPECT_EQ(replaced.target.host, "192.168.1.13");
  EXPECT_TRUE(replaced.plan.loses(LossKind::board_data));
  EXPECT_FALSE(plan_join(cluster, cluster.members[0], false, {.overrides = forced}));

  cluster = members_of(2, 2);
  cluster.spares = {spare_at("192.168.1.13")};
  const Member added = board_to_add(cluster, {}).value();
  EXPECT_EQ(added.name, "board-3");
  EXPECT_TRUE(plan_join(cluster, added, true, {}).value().plan.losses.empty());
  EXPECT_TRUE(pauses_api(
      plan_join(cluster, cluster.members[0], false, {.overrides = forced}).value().plan));
}

TEST(MembershipPlan, a_second_add_finishes_a_registered_worker) {
  Cluster cluster = members_of(3, 3);
  cluster.boards.push_back(
      {.name = "board-4", .address = "192.168.1.14", .role = BoardRole::worker});
  cluster.spares = {spare_at("192.168.1.14")};
  EXPECT_FALSE(board_to_add(cluster, {}));
  cluster.spares[0].has_node_certificate = true;
  EXPECT_EQ(board_to_add(cluster, {}).value().name, "board-4");
}

TEST(KeysPlan, only_the_second_step_of_a_rotation_ends_credentials) {
  const Cluster cluster = members_of(3, 3);
  const auto changes = changes_of_all(cluster);
  EXPECT_TRUE(plan_rotation(cluster, changes, {}).value().losses.empty());
  EXPECT_TRUE(
      plan_rotation(cluster, changes, {.finish = true}).value().loses(LossKind::credentials));
}

TEST(KeysPlan, two_members_renew_only_by_force) {
  const Cluster cluster = members_of(2, 2);
  EXPECT_FALSE(plan_renewal(cluster, {}, changes_of_all(cluster), {}));
  EXPECT_TRUE(pauses_api(plan_renewal(cluster, {}, changes_of_all(cluster), forced).value()));
}

TEST(KeysPlan, the_console_keeps_an_unsaved_file_unless_forced) {
  Cluster cluster = members_of(1, 1);
  cluster.boards[0].status.console = protocol::ConsoleStatus();
  EXPECT_FALSE(plan_console_disable(cluster.boards, false, {}).value().loses(LossKind::files));
  EXPECT_FALSE(plan_console_disable(cluster.boards, true, {}));
  cluster.boards[0].status.console->has_unsaved_file = true;
  EXPECT_FALSE(plan_console_disable(cluster.boards, false, {}));
  EXPECT_TRUE(plan_console_disable(cluster.boards, false, forced).value().loses(LossKind::files));
}

TEST(AddressPlan, only_an_address_that_goes_away_stops_the_api) {
  const Cluster cluster = members_of(3, 3);
  const std::vector<std::string> first(1, "192.168.1.10");
  EXPECT_FALSE(pauses_api(plan_virtual_ip_change(cluster, {}, first)));
  EXPECT_FALSE(pauses_api(plan_virtual_ip_change(cluster, first, first)));
  EXPECT_TRUE(pauses_api(plan_virtual_ip_change(cluster, first, {})));
  EXPECT_TRUE(check_new_virtual_ip(cluster, first[0]));
  EXPECT_THAT(check_new_virtual_ip(cluster, "192.168.1.12").error().message, HasSubstr("board-2"));
  EXPECT_FALSE(check_new_virtual_ip(cluster, "10.0.0.1"));
}

}  // namespace
}  // namespace tripod::operations
