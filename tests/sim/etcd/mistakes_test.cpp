// One history per cluster: single mistakes of an operator, and seeded runs of many (mistakes.h).
#include "tests/sim/etcd/mistakes.h"

#include <gtest/gtest.h>

#include <cstdlib>

#include "tests/sim/etcd/cards.h"

namespace tripod::etcd {
namespace {

using std::chrono::seconds;

class OneHistory : public testing::Test {
 protected:
  OneHistory() {
    boot({0, 1, 2});
    EXPECT_TRUE(cards_.serves(0));
    write(0);
    kept_ = cards_.keys(2);
  }

  void boot(std::initializer_list<std::size_t> boards) {
    for (const std::size_t board : boards) {
      const auto started = cards_.boot(board);
      ASSERT_TRUE(started) << started.error().message;
    }
  }
  void stop(std::initializer_list<std::size_t> boards) {
    for (const std::size_t board : boards) cards_.shut_down(board);
  }
  void wipe(std::initializer_list<std::size_t> boards) {
    stop(boards);
    for (const std::size_t board : boards) cards_.wipe(board);
  }
  void write(std::size_t board, std::size_t count = 5) {
    ASSERT_TRUE(cards_.serves(board));
    ASSERT_TRUE(cards_.write(board, count));
    cluster_.run_for(seconds(1));
  }
  Member& member(std::size_t board) { return cluster_.member(board); }
  void expect_conflict(std::size_t one, std::size_t other) {
    cluster_.run_for(seconds(10));
    for (const std::size_t board : {one, other}) {
      const std::string problem = member(board).history_problem();
      EXPECT_TRUE(problem.contains("different histories")) << board << ": " << problem;
      EXPECT_TRUE(problem.contains("force-new-cluster")) << problem;
    }
  }

  Cards cards_{7, 3};
  SimCluster& cluster_ = cards_.cluster();
  Cards::Keys kept_;
};

TEST_F(OneHistory, all_members_have_one_id_that_outlives_restarts) {
  const std::uint64_t id = member(0).history_id();
  EXPECT_NE(id, 0U);
  for (std::size_t board = 0; board < 3; ++board) cluster_.crash(board);
  boot({0, 1, 2});
  write(1);
  for (std::size_t board = 0; board < 3; ++board) {
    EXPECT_EQ(member(board).history_id(), id);
    EXPECT_EQ(member(board).history_problem(), "");
  }
}

TEST_F(OneHistory, two_reflashed_cards_found_nothing_also_once_the_survivor_is_off) {
  wipe({0, 1});
  boot({0, 1});
  cluster_.run_for(seconds(10));
  for (const std::size_t board : {0U, 1U}) {
    EXPECT_TRUE(member(board).lost_data());
    EXPECT_TRUE(member(board).history_problem().contains("force-new-cluster"));
  }
  EXPECT_EQ(cards_.keys(2), kept_);
  stop({0, 1, 2});
  boot({0, 1});
  EXPECT_FALSE(cards_.serves(0));
  // Three empty cards are a new cluster.
  wipe({2});
  boot({2});
  EXPECT_TRUE(cards_.serves(0));
}

TEST_F(OneHistory, a_survivor_that_boots_last_keeps_its_data) {
  const std::uint64_t id = member(2).history_id();
  stop({2});
  wipe({0, 1});
  boot({0, 1});
  write(0, 30);
  EXPECT_NE(member(0).history_id(), id);
  const Cards::Keys others = cards_.keys(0);
  boot({2});
  expect_conflict(0, 2);
  EXPECT_EQ(cards_.keys(2), kept_);
  EXPECT_EQ(cards_.keys(0), others);
  EXPECT_FALSE(cards_.serves(2));
}

TEST_F(OneHistory, two_outdated_cards_catch_up_from_the_survivor) {
  const sim::Disk::Image images[] = {cards_.image(0), cards_.image(1)};
  write(0);
  kept_ = cards_.keys(2);
  for (std::size_t board = 0; board < 3; ++board) cluster_.crash(board);
  for (const std::size_t board : {0U, 1U}) cards_.write_image(board, images[board]);
  boot({0, 1, 2});
  for (std::size_t board = 0; board < 3; ++board) {
    ASSERT_TRUE(cards_.serves(board));
    EXPECT_EQ(cards_.keys(board), kept_);
  }
}

TEST_F(OneHistory, two_outdated_cards_that_went_on_alone_are_refused) {
  const sim::Disk::Image images[] = {cards_.image(0), cards_.image(1)};
  write(0);
  kept_ = cards_.keys(2);
  stop({2, 0, 1});
  for (const std::size_t board : {0U, 1U}) cards_.write_image(board, images[board]);
  boot({0, 1});
  write(0, 30);
  boot({2});
  expect_conflict(1, 2);
  EXPECT_EQ(cards_.keys(2), kept_);
}

TEST_F(OneHistory, a_restore_on_two_boards_does_not_touch_the_third) {
  const Bytes snapshot = cards_.snapshot(0);
  write(0);
  kept_ = cards_.keys(2);
  const std::uint64_t id = member(2).history_id();
  stop({2, 0, 1});
  for (const std::size_t board : {0U, 1U}) ASSERT_TRUE(cards_.restore(board, snapshot));
  boot({0, 1});
  write(0);
  EXPECT_NE(member(0).history_id(), id);
  boot({2});
  expect_conflict(0, 2);
  EXPECT_EQ(cards_.keys(2), kept_);
}

TEST_F(OneHistory, an_empty_member_of_a_restored_cluster_gets_the_restored_keys) {
  const Bytes snapshot = cards_.snapshot(0);
  wipe({0, 1, 2});
  for (const std::size_t board : {0U, 1U}) ASSERT_TRUE(cards_.restore(board, snapshot));
  boot({0, 1, 2});
  ASSERT_TRUE(cards_.serves(2));
  EXPECT_EQ(cards_.keys(2), kept_);
  ASSERT_TRUE(cards_.replace(1, 0));
  ASSERT_TRUE(cards_.serves(1));
  EXPECT_EQ(cards_.keys(1), kept_);
}

TEST_F(OneHistory, two_empty_members_do_not_outvote_a_restored_one) {
  const Bytes snapshot = cards_.snapshot(0);
  for (const std::string token : {"sim", "another"}) {
    wipe({0, 1, 2});
    ASSERT_TRUE(cards_.restore(2, snapshot, token));
    ASSERT_TRUE(cluster_.boot(2, [&](Options& options) { options.initial_cluster_token = token; }));
    boot({0, 1});
    EXPECT_FALSE(cards_.serves(0)) << token;
    EXPECT_TRUE(member(0).history_problem().contains("node2")) << member(0).history_problem();
    EXPECT_EQ(cards_.keys(2), kept_);
  }
}

TEST_F(OneHistory, different_snapshots_are_not_one_cluster) {
  const Bytes early = cards_.snapshot(0);
  write(0);
  const Bytes late = cards_.snapshot(0);
  wipe({0, 1, 2});
  for (const std::size_t board : {0U, 1U, 2U}) {
    ASSERT_TRUE(cards_.restore(board, board == 2 ? early : late));
  }
  boot({0, 1, 2});
  expect_conflict(0, 2);
  EXPECT_EQ(cards_.keys(2), kept_);
}

TEST_F(OneHistory, force_new_cluster_makes_a_new_id_and_acts_once) {
  const std::uint64_t id = member(0).history_id();
  stop({0});
  wipe({1, 2});
  cards_.set_force(0, true);
  boot({0});
  write(0);
  const std::uint64_t forced = member(0).history_id();
  EXPECT_NE(forced, id);
  ASSERT_TRUE(cards_.replace(1, 0));
  ASSERT_TRUE(cards_.replace(2, 0));
  write(2);
  for (std::size_t board = 0; board < 3; ++board) cluster_.crash(board);
  boot({0});
  EXPECT_FALSE(cards_.serves(0));
  boot({1, 2});
  write(0);
  EXPECT_EQ(member(1).history_id(), forced);
  EXPECT_EQ(cards_.keys(1), cards_.keys(0));
}

TEST_F(OneHistory, force_new_cluster_is_ignored_while_a_majority_answers) {
  stop({0});
  cards_.set_force(0, true);
  boot({0});
  write(0);
  EXPECT_EQ(member(0).neighbours().size(), 2U);
  stop({0, 1, 2});
  boot({0});
  EXPECT_FALSE(cards_.serves(0));
}

TEST_F(OneHistory, force_new_cluster_on_an_empty_or_cloned_card_starts_nothing) {
  stop({0, 1, 2});
  cards_.set_force(0, true);
  cards_.wipe(0);
  boot({0});
  EXPECT_FALSE(cards_.serves(0));
  stop({0});
  cards_.write_image(0, cards_.image(1));
  const auto started = cards_.boot(0);
  ASSERT_FALSE(started);
  EXPECT_TRUE(started.error().message.contains("the data belong to member"));
}

TEST_F(OneHistory, a_forced_cluster_gets_its_id_also_after_a_power_cut_before_its_election) {
  const std::uint64_t id = member(0).history_id();
  stop({0, 1, 2});
  ASSERT_TRUE(cluster_.try_start(0, [](Options& options) { options.force_new_cluster = true; }));
  cluster_.crash(0);
  boot({0});
  write(0);
  EXPECT_NE(member(0).history_id(), id);
}

TEST_F(OneHistory, outdated_cards_say_which_member_they_wait_for) {
  const sim::Disk::Image images[] = {cards_.image(0), cards_.image(1)};
  write(0);
  stop({2, 0, 1});
  for (const std::size_t board : {0U, 1U}) cards_.write_image(board, images[board]);
  boot({2, 0, 1});
  cluster_.run_for(Milliseconds(300));
  cluster_.crash(2);
  EXPECT_FALSE(cards_.serves(0));
  EXPECT_TRUE(member(0).history_problem().starts_with("node2 has committed entries"));
}

/// Its first image lists only itself, and the cluster has grown since.
class ReflashedLoneFounder : public testing::Test {
 protected:
  void SetUp() override {
    cluster_.leader();
    for (std::size_t board = 1; board < 3; ++board) {
      cluster_.run_for(seconds(10));
      ASSERT_EQ(cluster_.add_board(), board);
      ASSERT_TRUE(cluster_.wait(cluster_.member(0).member_add(
          {.peer_urls = {cluster_.peer_url(board)}}, Credentials::board())));
      ASSERT_TRUE(cluster_.join(board, 0));
    }
    cluster_.run_for(seconds(10));
    cluster_.stop(0);
    cluster_.replace_disk(0);
    cluster_.run_for(seconds(10));
  }

  SimCluster cluster_{3, {.size = 1}};
};

TEST_F(ReflashedLoneFounder, founds_nothing) {
  cluster_.start(0);
  cluster_.run_for(seconds(10));
  EXPECT_TRUE(cluster_.member(0).lost_data());
  EXPECT_EQ(cluster_.member(0).applied_index(), 0U);
}

TEST_F(ReflashedLoneFounder, stops_when_the_others_reach_it_late) {
  cluster_.isolate(0);
  cluster_.start(0);
  cluster_.run_for(seconds(10));
  ASSERT_TRUE(cluster_.member(0).is_leader());
  cluster_.heal();
  cluster_.run_for(seconds(15));
  EXPECT_TRUE(cluster_.member(0).lost_data());
  EXPECT_TRUE(cluster_.member(0).history_problem().contains("different histories"));
  EXPECT_TRUE(cluster_.member(1).hears_leader());
}

std::uint64_t from_environment(const char* name, std::uint64_t normally) {
  const char* wanted = std::getenv(name);
  return wanted == nullptr ? normally : std::strtoull(wanted, nullptr, 10);
}

TEST(OperatorMistakes, never_mix_or_overwrite_a_history) {
  const std::uint64_t first = from_environment("TRIPOD_SEED", 1);
  const std::uint64_t seeds = from_environment("TRIPOD_SEEDS", 6);
  MistakesResult total;
  for (std::uint64_t seed = first; seed < first + seeds; ++seed) {
    SCOPED_TRACE(seed);
    const MistakesResult result = run_mistakes(seed);
    for (const std::string& violation : result.violations) {
      ADD_FAILURE() << "seed " << seed << ": " << violation;
    }
    total.mistakes += result.mistakes;
    total.histories += result.histories;
    total.conflicts += result.conflicts;
    total.data_losses += result.data_losses;
    if (seed % 100 == 2) EXPECT_EQ(run_mistakes(seed).trace_hash, result.trace_hash);
  }
  std::printf("%zu mistakes, %zu histories, %zu checks with a conflict, %zu stops for lost data\n",
              total.mistakes, total.histories, total.conflicts, total.data_losses);
  if (seeds < 6) return;
  EXPECT_GT(total.histories, seeds);
  EXPECT_GT(total.conflicts, 0U);
  EXPECT_GT(total.data_losses, 0U);
}

}  // namespace
}  // namespace tripod::etcd
