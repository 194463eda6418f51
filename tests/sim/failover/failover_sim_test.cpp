// TRIPOD_SEEDS=5000 runs so many seeds, TRIPOD_SEED=17 that one alone.

#include <gtest/gtest.h>

#include "tests/sim/failover/cluster.h"
#include "tests/sim/seeds.h"

namespace tripod::storage::sim {
namespace {

using std::chrono::seconds;

Cluster after_faults(std::uint64_t seed, Bug bug) {
  Cluster cluster(seed, bug);
  std::mt19937_64 pauses(seed);
  cluster.stalls = seed % 4 != 0;
  for (int faults = 0; faults < 40; ++faults) {
    cluster.run(seconds(1 + pauses() % (faults % 2 == 0 ? 30 : 6)));
    cluster.inject_fault();
  }
  cluster.heal();
  cluster.stalls = false;
  cluster.run(seconds(90));
  return cluster;
}

Cluster healthy(std::uint64_t seed) {
  Cluster cluster(seed);
  cluster.run(seconds(40));
  EXPECT_TRUE(cluster.record.replica_current);
  return cluster;
}

bool writes_go_on(Cluster& cluster) {
  const int before = cluster.acknowledged;
  cluster.run(seconds(3));
  return cluster.violation.empty() && cluster.acknowledged > before;
}

TEST(Failover, loses_no_write_and_has_one_writer_under_any_faults) {
  const std::uint64_t only = test::number_from_environment("TRIPOD_SEED", 0);
  const std::uint64_t last = only != 0 ? only : test::seeds_to_run(40);
  int failovers = 0;
  for (std::uint64_t seed = only != 0 ? only : 1; seed <= last; ++seed) {
    Cluster cluster = after_faults(seed, Bug::none);
    SCOPED_TRACE("TRIPOD_SEED=" + std::to_string(seed) + " " + encode(cluster.record));
    ASSERT_EQ(cluster.violation, "");
    if (seed % 20 == 1) ASSERT_EQ(after_faults(seed, Bug::none).acknowledged, cluster.acknowledged);
    const int version = cluster.version;
    ASSERT_TRUE(cluster.record.replica_current);
    ASSERT_GE(cluster.record.size_bytes, cluster.record.requested_bytes);
    ASSERT_TRUE(writes_go_on(cluster));
    ASSERT_EQ(cluster.version, version) << "an idle volume writes to etcd";
    std::size_t files = 0;
    for (const Board& board : cluster.boards) files += board.kernel.files.size();
    ASSERT_EQ(files, 2U);
    failovers += cluster.failovers;
  }
  if (only == 0) EXPECT_GT(failovers, static_cast<int>(last));
}

TEST(Failover, planted_bugs_are_caught) {
  for (const Bug bug : {Bug::early_promotion, Bug::early_resume, Bug::trusts_restore}) {
    std::uint64_t seed = 1;
    while (seed < 100 && after_faults(seed, bug).violation.empty()) ++seed;
    EXPECT_LT(seed, 100U) << "bug " << static_cast<int>(bug);
  }
}

TEST(Failover, a_dead_primary_is_replaced_within_15_s_and_then_rebuilt) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    Cluster cluster = healthy(seed);
    cluster.boards[0].cut_power();
    cluster.run(seconds(12));
    EXPECT_TRUE(writes_go_on(cluster));
    cluster.run(seconds(60));
    EXPECT_TRUE(cluster.record.replica_current);
    EXPECT_EQ(cluster.record.copy_of("a"), nullptr);
  }
}

TEST(Failover, the_replica_takes_over_when_the_primary_dies_in_a_power_cut_of_all) {
  Cluster cluster = healthy(1);
  for (Board& board : cluster.boards) board.cut_power();
  cluster.boards[1].powered = cluster.boards[2].powered = true;
  cluster.run(seconds(20));
  EXPECT_TRUE(writes_go_on(cluster));
}

TEST(Failover, stopped_servers_move_and_pause_nothing) {
  Cluster cluster = healthy(1);
  for (Board& board : cluster.boards) {
    board.serves = false;
    board.memory = {};
    cluster.run(seconds(200));
    EXPECT_TRUE(writes_go_on(cluster));
  }
  const int version = cluster.version;
  cluster.heal();
  cluster.run(seconds(30));
  EXPECT_EQ(cluster.failovers, 0);
  EXPECT_EQ(cluster.version, version);
}

TEST(Failover, a_dead_switch_or_one_broken_link_moves_nothing) {
  Cluster cluster = healthy(1);
  for (std::size_t board = 0; board < 3; ++board) cluster.pull_cable(board);
  cluster.run(seconds(400));
  EXPECT_FALSE(writes_go_on(cluster));
  cluster.heal();
  cluster.boards[0].reaches[1] = false;
  cluster.run(seconds(60));
  EXPECT_TRUE(writes_go_on(cluster));
  EXPECT_LT(cluster.boards[0].node_version, 16) << "suspicions are repeated too often";
  cluster.boards[0].serves = false;  // the third board hears its pings
  cluster.run(seconds(60));
  EXPECT_EQ(cluster.failovers, 0);
}

TEST(Failover, a_board_that_announced_its_reboot_gets_five_minutes) {
  Cluster cluster = healthy(1);
  cluster.boards[0].phase = fencing::Phase::stopping;
  cluster.boards[0].cut_power();
  cluster.run(seconds(340));
  EXPECT_EQ(cluster.failovers, 0);
  cluster.run(seconds(30));
  EXPECT_TRUE(writes_go_on(cluster));
}

}  // namespace
}  // namespace tripod::storage::sim
