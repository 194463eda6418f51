// Whole members under an alarm: which writes pass it, and when it ends by itself.
#include <gtest/gtest.h>

#include <format>

#include "firmware/etcd/api/operations.h"
#include "tests/sim/etcd/cluster.h"
#include "tests/unit/platform/support/noise.h"

namespace tripod::etcd {
namespace {

using std::chrono::seconds;

constexpr std::int64_t quota_bytes = std::int64_t{1} << 20U;

class FullEtcd : public testing::Test {
 protected:
  void start(bool recovers_space) {
    cluster_.change_options([recovers_space](Options& options) {
      options.quota_backend_bytes = quota_bytes;
      options.recovers_space = recovers_space;
    });
    for (std::size_t node = 0; node < SimCluster::size; ++node) cluster_.start(node);
    cluster_.leader();
  }
  bool write(AlarmExemption exemption, Credentials who = Credentials::board(),
             std::size_t bytes = 10) {
    TxnRequest txn{.exemption = exemption};
    ++keys_;
    txn.success.push_back(put_op(std::format("key/{}", keys_), noise(bytes, keys_)));
    return cluster_.wait(cluster_.member(0).txn(std::move(txn), std::move(who))).has_value();
  }
  void fill() {
    while (write(AlarmExemption::none, Credentials::board(), 50'000)) continue;
    cluster_.run_for(seconds(1));
    ASSERT_EQ(members_with(AlarmType::no_space), SimCluster::size);
  }
  bool delete_all() {
    TxnRequest txn{.exemption = AlarmExemption::no_space};  // as the API server's
    txn.success.push_back({DeleteRangeRequest{.key = "key/", .range_end = "key0"}});
    return cluster_.wait(cluster_.member(0).txn(std::move(txn), Credentials::board())).has_value();
  }
  std::size_t members_with(AlarmType alarm) {
    cluster_.run_for(Milliseconds(500));
    std::size_t count = 0;
    for (std::size_t node = 0; node < SimCluster::size; ++node)
      count += cluster_.member(node).alarms(alarm).empty() ? 0 : 1;
    return count;
  }
  void fill_disk(std::size_t node) {
    sim::Disk& disk = cluster_.board(node).disk();
    disk.set_capacity(disk.used_bytes() + Options().disk_reserve_bytes / 2);
    cluster_.run_for(seconds(10));
  }

  SimCluster cluster_{1, {.start = false}};
  std::uint32_t keys_ = 0;
};

TEST_F(FullEtcd, only_exempt_writes_of_the_board_pass_and_the_alarm_stays) {
  start(true);
  fill();
  for (int round = 0; round < 20; ++round) {
    EXPECT_TRUE(write(AlarmExemption::no_space));
    EXPECT_FALSE(write(AlarmExemption::none));
    EXPECT_FALSE(write(AlarmExemption::all, Credentials::client("", nullptr)));
    cluster_.run_for(seconds(5));
    EXPECT_EQ(members_with(AlarmType::no_space), SimCluster::size);
  }
}

TEST_F(FullEtcd, large_exempt_writes_end_at_the_reserve) {
  start(true);
  fill();
  int written = 0;
  while (written < 40 && write(AlarmExemption::no_space, Credentials::board(), 1'000'000))
    ++written;
  EXPECT_GE(written, 15);
  EXPECT_LE(written, 18);
  EXPECT_TRUE(write(AlarmExemption::no_space));
  EXPECT_TRUE(delete_all());
}

TEST_F(FullEtcd, writes_resume_by_themselves_after_a_deletion) {
  start(true);
  fill();
  cluster_.run_for(seconds(60));
  ASSERT_TRUE(delete_all());
  cluster_.run_for(seconds(30));
  EXPECT_EQ(members_with(AlarmType::no_space), 0U);
  EXPECT_TRUE(write(AlarmExemption::none));
}

TEST_F(FullEtcd, a_member_without_an_api_server_leaves_the_alarm_to_etcdctl) {
  start(false);
  fill();
  ASSERT_TRUE(delete_all());
  cluster_.run_for(seconds(120));
  EXPECT_EQ(members_with(AlarmType::no_space), SimCluster::size);
}

TEST_F(FullEtcd, corrupt_is_passed_by_the_address_alone_and_never_disarmed) {
  start(true);
  ASSERT_TRUE(cluster_.wait(cluster_.member(0).alarm({.action = AlarmAction::activate,
                                                      .member_id = cluster_.member(1).id(),
                                                      .alarm = AlarmType::corrupt})));
  EXPECT_FALSE(write(AlarmExemption::no_space));
  EXPECT_TRUE(write(AlarmExemption::all));
  cluster_.run_for(seconds(120));
  EXPECT_EQ(members_with(AlarmType::corrupt), SimCluster::size);
}

TEST_F(FullEtcd, a_full_disk_does_not_hide_the_quota_alarm) {
  start(true);
  fill();
  fill_disk(0);
  EXPECT_TRUE(cluster_.member(0).has_quota_alarm());
}

TEST_F(FullEtcd, a_full_disk_stops_the_writes_of_its_board_only_if_most_disks_are_full) {
  start(true);
  fill_disk(0);
  EXPECT_FALSE(cluster_.member(0).has_quota_alarm());
  EXPECT_TRUE(write(AlarmExemption::none));
  EXPECT_FALSE(write(AlarmExemption::none, Credentials::client("", nullptr)));
  fill_disk(1);
  EXPECT_FALSE(write(AlarmExemption::none));
  EXPECT_TRUE(write(AlarmExemption::no_space));
  EXPECT_TRUE(delete_all());
}

}  // namespace
}  // namespace tripod::etcd
