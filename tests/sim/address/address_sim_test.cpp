// TRIPOD_SEEDS=5000 runs so many seeds, TRIPOD_SEED=17 that one alone.

#include <gtest/gtest.h>

#include "tests/sim/address/cluster.h"
#include "tests/sim/seeds.h"

namespace tripod::balancer::sim {
namespace {

using std::chrono::minutes;

/// Runs the seeds and returns in how many two boards answered.
int run_all(Rules rules, bool expect_peace) {
  const std::uint64_t only = test::number_from_environment("TRIPOD_SEED", 0);
  const std::uint64_t first = only != 0 ? only : 1;
  const std::uint64_t last = only != 0 ? only : test::seeds_to_run(100);
  int bad = 0;
  int moves = 0;
  for (std::uint64_t seed = first; seed <= last; ++seed) {
    const Outcome outcome = Cluster(seed, rules).run(minutes(5));
    if (outcome.conflicts > 0) ++bad;
    moves += outcome.moves;
    if (!expect_peace) continue;
    EXPECT_EQ(outcome.conflicts, 0) << "TRIPOD_SEED=" << seed;
    EXPECT_EQ(outcome.holders, std::vector<std::string>{"board-1"}) << "TRIPOD_SEED=" << seed;
    EXPECT_EQ(outcome.neighbour, "board-1") << "TRIPOD_SEED=" << seed;
    EXPECT_EQ(outcome.writes_in_peace, 0) << "TRIPOD_SEED=" << seed;
    if (seed % 20 == 1) {
      EXPECT_EQ(Cluster(seed, rules).run(minutes(5)).trace, outcome.trace)
          << "seed " << seed << " does not repeat";
    }
  }
  if (only == 0) EXPECT_GT(moves, static_cast<int>(last));
  return bad;
}

TEST(Address, never_has_two_holders_by_the_times_alone) {
  run_all({.knocks = false}, true);
}

TEST(Address, never_has_two_holders_where_kernels_are_late) {
  run_all({.lateness_max = std::chrono::seconds(4)}, true);
}

TEST(Address, a_board_started_anew_hands_over_what_its_last_process_left) {
  for (const std::uint64_t seed : {420U, 723U}) {
    Cluster cluster(seed, {.lateness_max = std::chrono::seconds(4)});
    EXPECT_EQ(cluster.run(minutes(5)).conflicts, 0) << "seed " << seed;
  }
}

TEST(Address, would_have_two_if_kernels_were_late_and_nobody_asked) {
  EXPECT_GT(run_all({.lateness_max = std::chrono::seconds(4), .knocks = false}, false), 0);
}

TEST(Address, a_board_that_is_slow_to_take_it_announces_it_all_the_same) {
  const Outcome outcome = Cluster(1, {.taking = std::chrono::seconds(1)}).run({});
  EXPECT_EQ(outcome.holders, std::vector<std::string>{"board-1"});
  EXPECT_EQ(outcome.neighbour, "board-1");
}

TEST(Address, moves_in_time) {
  using End = Cluster::End;
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    EXPECT_LE(Cluster(seed, {}).gap_after(End::crash), Milliseconds(2800)) << "seed " << seed;
    EXPECT_LE(Cluster(seed, {}).gap_after(End::freeze), Milliseconds(2800)) << "seed " << seed;
    EXPECT_LE(Cluster(seed, {}).gap_after(End::clean_stop), Milliseconds(300)) << "seed " << seed;
  }
}

}  // namespace
}  // namespace tripod::balancer::sim
