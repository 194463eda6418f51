#include "firmware/node/balancing/leader_placement.h"

#include <gtest/gtest.h>

namespace tripod::node {
namespace {

struct LeaderPlacementTest : testing::Test {
  /// The transfers that so many rounds ask for.
  std::vector<etcd::MemberId> run(int rounds) {
    std::vector<etcd::MemberId> targets;
    for (; rounds > 0; --rounds) {
      if (const auto target = placement.on_round(view)) targets.push_back(*target);
    }
    return targets;
  }

  LeaderPlacement placement;
  LeaderPlacement::View view{
      .is_holder = true,
      .leads = true,
      .keeps_up = true,
      .peers = {{.id = 2, .connected = true, .keeps_up = true, .may_stop = true},
                {.id = 3, .connected = true, .keeps_up = true}}};
};

TEST_F(LeaderPlacementTest, asks_once_in_ten_minutes_even_if_the_leadership_comes_back) {
  EXPECT_EQ(run(10), std::vector<etcd::MemberId>{3});
  view.leads = false;
  EXPECT_TRUE(run(10).empty());
  view.leads = true;
  EXPECT_TRUE(run(580).empty());
  EXPECT_EQ(run(20).size(), 1U);
}

TEST_F(LeaderPlacementTest, waits_until_the_others_are_a_majority) {
  view.peers[0] = {.id = 2};
  EXPECT_TRUE(run(100).empty());
  view.peers[0] = {.id = 2, .connected = true, .keeps_up = true};
  EXPECT_EQ(run(5).size(), 1U);
}

TEST_F(LeaderPlacementTest, leaves_slow_boards_alone) {
  view.peers[0].keeps_up = false;
  EXPECT_TRUE(run(40).empty());
  view.peers[0].keeps_up = true;
  EXPECT_TRUE(run(500).empty()) << "a calm moment after a slow time is no reason";
  view.keeps_up = false;
  EXPECT_TRUE(run(2000).empty());
}

TEST_F(LeaderPlacementTest, a_new_tenure_begins_without_backoff) {
  EXPECT_EQ(run(5).size(), 1U);
  view.is_holder = false;
  EXPECT_TRUE(run(1).empty());
  view.is_holder = true;
  EXPECT_EQ(run(5).size(), 1U);
}

}  // namespace
}  // namespace tripod::node
