// Whole members with few writes: deferred proposals share a sync, and state.db is seldom written.
#include <gtest/gtest.h>

#include <format>

#include "firmware/etcd/api/operations.h"
#include "tests/sim/etcd/cluster.h"
#include "tests/unit/platform/support/noise.h"

namespace tripod::etcd {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;

class IdleWritesTest : public testing::Test {
 protected:
  struct Answer {
    bool came = false;
    bool succeeded = false;
  };

  static void use_default_intervals(Options& options) {
    const Options defaults;
    options.state_commit_interval = defaults.state_commit_interval;
    options.state_commit_bytes = defaults.state_commit_bytes;
    options.state_flush_interval = defaults.state_flush_interval;
    options.compaction_slice_work_max = defaults.compaction_slice_work_max;
    options.log_store = defaults.log_store;
    options.healing.scrub_interval = std::chrono::hours(6);
  }
  static Task<void> send(Member* member, TxnRequest txn, Answer* answer) {
    const auto reply = co_await member->txn(std::move(txn), Credentials::board());
    *answer = {true, reply && reply->succeeded};
  }

  void SetUp() override {
    leader_ = cluster_.leader();
    follower_ = (leader_ + 1) % 3;
    cluster_.run_for(seconds(35));
    ASSERT_TRUE(cluster_.member(follower_).defers_writes());
  }
  /// Creates the key, unless it exists.
  const Answer& create(std::size_t node, const Bytes& key, Milliseconds delay,
                       std::size_t bytes = 500) {
    TxnRequest txn{.delay_max = delay};
    txn.compare.push_back(at_mod_revision(key, 0));
    txn.success.push_back(put_op(key, noise(bytes, 1)));
    cluster_.scope().spawn(send(&cluster_.member(node), std::move(txn), &answers_.emplace_back()));
    return answers_.back();
  }
  bool all_succeed_within(Duration time) {
    return cluster_.run_until([&] { return std::ranges::all_of(answers_, &Answer::succeeded); },
                              time);
  }
  /// Overwrites ten keys every 10 s for five minutes.
  void churn(std::size_t bytes) {
    for (std::uint32_t round = 0; round < 30; ++round) {
      TxnRequest txn;
      for (int key = 0; key < 10; ++key)
        txn.success.push_back(put_op(std::format("lease-{}", key), noise(bytes, round)));
      ASSERT_TRUE(cluster_.wait(cluster_.member(leader_).txn(txn, Credentials::board())));
      cluster_.run_for(seconds(10));
    }
  }
  void churn_and_compact(std::size_t bytes = 1000) {
    const Revision before = cluster_.member(leader_).revision();
    churn(bytes);
    ASSERT_TRUE(cluster_.wait(
        cluster_.member(leader_).compact({.revision = before}, Credentials::board())));
    cluster_.run_for(seconds(5));
  }
  Bytes file(const std::string& name) {
    const auto found = cluster_.board(follower_).disk().find("/data/" + name);
    return found ? Bytes(found->content()) : Bytes();
  }
  void expect_all_kept_after_a_power_cut() {
    const auto before = cluster_.member(leader_).hash(0);
    ASSERT_TRUE(before);
    for (std::size_t node = 0; node < 3; ++node) cluster_.crash(node);
    for (std::size_t node = 0; node < 3; ++node) cluster_.start(node);
    cluster_.leader();
    for (std::size_t node = 0; node < 3; ++node) {
      EXPECT_EQ(cluster_.wait(cluster_.member(node).read_revision()).value_or(0), before->revision);
      EXPECT_EQ(cluster_.member(node).hash(0).value_or(KeySpaceHash()).hash, before->hash);
    }
  }

  std::deque<Answer> answers_;
  SimCluster cluster_{7, {.change = use_default_intervals}};
  std::size_t leader_ = 0;
  std::size_t follower_ = 0;
};

TEST_F(IdleWritesTest, deferred_writes_of_all_members_are_one_durable_entry) {
  const std::uint64_t syncs = cluster_.board(follower_).disk().syncs();
  const std::uint64_t index = cluster_.member(leader_).applied_index();
  for (std::size_t number = 0; number < 9; ++number) {
    create(number % 3, std::to_string(number), seconds(2));
    cluster_.run_for(Milliseconds(200));
  }
  EXPECT_TRUE(std::ranges::none_of(answers_, &Answer::came));
  EXPECT_EQ(cluster_.member(leader_).revision(), 1) << "nobody sees them while they wait";
  ASSERT_TRUE(all_succeed_within(Milliseconds(400)));
  cluster_.run_for(Milliseconds(100));
  EXPECT_EQ(cluster_.board(follower_).disk().syncs(), syncs + 1);
  EXPECT_EQ(cluster_.member(leader_).applied_index(), index + 1);
  expect_all_kept_after_a_power_cut();
}

TEST_F(IdleWritesTest, the_shortest_delay_counts_and_none_exceeds_two_seconds) {
  create(follower_, "a", minutes(1));
  EXPECT_TRUE(all_succeed_within(Milliseconds(2200)));
  create(follower_, "b", seconds(2));
  cluster_.run_for(Milliseconds(100));
  create(leader_, "c", Milliseconds(300));
  EXPECT_TRUE(all_succeed_within(Milliseconds(500)));
}

TEST_F(IdleWritesTest, another_write_overtakes_the_deferred_ones_and_is_applied_alone) {
  const Answer& overtaken = create(follower_, "a", seconds(2));
  const Answer& unrelated = create(leader_, "b", seconds(2));
  cluster_.run_for(Milliseconds(300));
  const Answer& urgent = create(follower_, "a", {});
  cluster_.run_for(Milliseconds(200));
  EXPECT_TRUE(urgent.succeeded);
  EXPECT_EQ(cluster_.member(leader_).revision(), 2);
  cluster_.run_for(Milliseconds(1700));
  EXPECT_TRUE(unrelated.succeeded);
  EXPECT_TRUE(overtaken.came && !overtaken.succeeded);
}

TEST_F(IdleWritesTest, a_write_that_does_not_fit_into_the_batch_does_not_wait) {
  create(follower_, "a", seconds(2), 40'000);
  const Answer& second = create(follower_, "b", seconds(2), 40'000);
  cluster_.run_for(Milliseconds(300));
  EXPECT_TRUE(second.succeeded);
  EXPECT_TRUE(all_succeed_within(seconds(2)));
}

TEST_F(IdleWritesTest, a_write_that_died_with_the_leader_is_repeated_and_the_next_does_not_wait) {
  create(follower_, "a", seconds(2));
  cluster_.run_for(Milliseconds(1900));
  cluster_.crash(leader_);
  cluster_.leader();
  EXPECT_TRUE(all_succeed_within(Milliseconds(300)));
  EXPECT_FALSE(cluster_.member(follower_).defers_writes());
  create(follower_, "b", seconds(2));
  EXPECT_TRUE(all_succeed_within(Milliseconds(300)));
}

TEST_F(IdleWritesTest, a_leader_that_stops_writes_what_waits) {
  create(follower_, "a", seconds(2));
  create(leader_, "b", seconds(2));
  cluster_.run_for(Milliseconds(100));
  cluster_.stop(leader_);
  cluster_.run_for(Milliseconds(500));
  EXPECT_EQ(cluster_.member(follower_).revision(), 3);
}

TEST_F(IdleWritesTest, nothing_waits_after_a_slow_commit) {
  for (std::size_t node = 0; node < 3; ++node)
    cluster_.board(node).set_disk_latency(Milliseconds(500), Milliseconds(501));
  create(follower_, "a", {});
  ASSERT_TRUE(all_succeed_within(seconds(2)));
  EXPECT_FALSE(cluster_.member(follower_).defers_writes());
  create(follower_, "b", seconds(2));
  EXPECT_TRUE(all_succeed_within(Milliseconds(1500)));
}

TEST_F(IdleWritesTest, history_stays_in_memory_and_the_log_brings_it_back) {
  const Bytes state = file("state.db");
  const Bytes wal = file("state.db-scratch");
  for (int round = 0; round < 4; ++round) churn_and_compact();
  EXPECT_TRUE(file("state.db") == state);
  EXPECT_TRUE(file("state.db-scratch") == wal);
  expect_all_kept_after_a_power_cut();
}

TEST_F(IdleWritesTest, a_flush_writes_only_what_compaction_has_left) {
  for (int round = 0; round < 6; ++round) churn_and_compact();
  EXPECT_GT(file("state.db").size(), 300'000U) << "the last five minutes";
  EXPECT_LT(file("state.db").size(), 500'000U) << "and no free pages";
  EXPECT_EQ(file("state.db-scratch").size(), 0U);
  expect_all_kept_after_a_power_cut();
}

TEST_F(IdleWritesTest, only_the_first_flush_pays_for_free_pages_from_before) {
  for (const char* prefix : {"gone", "kept"}) {
    for (int number = 0; number < 15; ++number) {
      create(leader_, std::format("{}-{}", prefix, number), {}, 175'000);
      ASSERT_TRUE(all_succeed_within(seconds(5)));
    }
  }
  ASSERT_TRUE(cluster_.wait(
      cluster_.member(leader_).delete_range({.key = "g", .range_end = "h"}, Credentials::board())));
  const auto bytes_changed_in_half_an_hour = [this] {
    constexpr std::size_t page = 4096;
    Bytes before = file("state.db");
    for (int round = 0; round < 6; ++round) churn_and_compact(1900);  // 0.6 MB each
    const Bytes after = file("state.db");
    before.resize(after.size());
    std::size_t bytes = 0;
    for (std::size_t at = 0; at < after.size(); at += page)
      bytes += before.compare(at, page, after, at, page) != 0 ? page : 0;
    return bytes;
  };
  EXPECT_GT(bytes_changed_in_half_an_hour(), 2'000'000U);
  for (int flush = 0; flush < 2; ++flush)
    EXPECT_NEAR(static_cast<double>(bytes_changed_in_half_an_hour()), 650'000, 100'000);
}

TEST_F(IdleWritesTest, a_flush_erases_a_compacted_value_from_the_file) {
  const auto put_and_flush = [this](Bytes value) {
    ASSERT_TRUE(cluster_.wait(cluster_.member(leader_).put(
        {.key = "secret", .value = std::move(value)}, Credentials::board())));
    for (int round = 0; round < 6; ++round) churn_and_compact(10);
  };
  put_and_flush(Bytes(500'000, 'P'));
  ASSERT_TRUE(file("state.db").contains(Bytes(16, 'P')));
  put_and_flush("another");
  EXPECT_FALSE(file("state.db").contains(Bytes(16, 'P')));
}

TEST_F(IdleWritesTest, data_that_grow_slowly_do_not_pile_up_in_memory) {
  churn(20'000);
  EXPECT_GT(file("state.db").size(), 4'000'000U);
}

TEST_F(IdleWritesTest, a_last_write_is_flushed_without_a_compaction) {
  create(follower_, "the last key", {});
  cluster_.run_for(minutes(36));
  EXPECT_TRUE(file("state.db").contains("the last key"));
}

/// The keys of `tools/bench homelab`, by number and size.
class HomeLabWritesTest : public IdleWritesTest {
 protected:
  struct Written {
    std::uint64_t log = 0;
    std::uint64_t state = 0;
  };

  void write(TxnRequest txn) {
    ASSERT_TRUE(cluster_.wait(cluster_.member(leader_).txn(std::move(txn), Credentials::board())));
  }
  void write_versions(const Bytes& key, int versions, std::size_t bytes) {
    TxnRequest txn;
    txn.success.push_back(put_op(key, Bytes(bytes, 'v')));
    for (int version = 0; version < versions; ++version) write(txn);
  }
  void install() {
    for (int number = 0; number < 100; ++number) {
      const std::size_t kb = number % 10 == 0 ? 400 : number % 10 < 4 ? 120 : 40;
      write_versions(std::format("crd-{}", number), 2, kb * 1020);
    }
    for (int number = 0; number < 100; ++number) {
      write_versions(std::format("workload-{}", number), 6, 9500);
      for (int other = 0; other < 10; ++other)
        write_versions(std::format("other-{}-{}", number, other), 1, 1000);
    }
  }
  /// Thirteen Leases are renewed every 4 s, in an entry that compresses to 2.3 kB. A few
  /// other writes make each period differ.
  void idle_for_five_minutes() {
    const Revision before = cluster_.member(leader_).revision();
    TxnRequest txn;
    for (std::uint32_t key = 1; key <= 13; ++key)
      txn.success.push_back(
          put_op(std::format("lease-{}", key), noise(130, key) + Bytes(580, 'v')));
    for (int round = 0; round < 75; ++round) {
      write(txn);
      if (random_.chance(0.05)) write_versions("node", 1, 3500);
      cluster_.run_for(seconds(4));
    }
    ASSERT_TRUE(cluster_.wait(
        cluster_.member(leader_).compact({.revision = before}, Credentials::board())));
    cluster_.run_for(seconds(5));
  }
  Written written() {
    Written sum;
    const sim::Disk& disk = cluster_.board(follower_).disk();
    for (const std::string& path : disk.paths())
      (path.contains("state.db") ? sum.state : sum.log) += disk.find(path)->synced_bytes();
    return sum;
  }
  Written written_while_idle(minutes time) {
    const Written before = written();
    for (; time > minutes(0); time -= minutes(5)) idle_for_five_minutes();
    const Written after = written();
    return {after.log - before.log, after.state - before.state};
  }

  /// Only a member that was started in this way scrubs.
  void restart_with_scrub(std::size_t node) {
    cluster_.stop(node);
    cluster_.boot_and_heal(node);
    ASSERT_TRUE(cluster_.run_until([&] { return cluster_.running(node); }, minutes(1)));
    cluster_.run_for(seconds(10));
    leader_ = cluster_.leader();
  }
  double scrubs_of(std::size_t node) {
    return cluster_.member(node).metrics().counter("tripod_etcd_scrubs_total", "").value();
  }

  sim::Random random_{1};
};

TEST_F(HomeLabWritesTest, a_flush_costs_five_minutes_of_history_and_an_undo_copy) {
  install();
  EXPECT_LT(written_while_idle(minutes(10)).state, 18'000'000U) << "the vacuum of 10 MB";
  EXPECT_LT(written_while_idle(minutes(30)).state, 5'800'000U) << "and of the last 4 MB";
  for (int flush = 0; flush < 3; ++flush) {
    const Written bytes = written_while_idle(minutes(30));
    EXPECT_LT(bytes.log, 2'700'000U) << flush;
    EXPECT_GT(bytes.state, 1'600'000U) << flush;
    EXPECT_LT(bytes.state, 1'950'000U) << flush;
    EXPECT_EQ(file("state.db-scratch").size(), 0U) << "or the kernel writes it, too";
  }
  expect_all_kept_after_a_power_cut();
}

TEST_F(HomeLabWritesTest, the_scrubs_of_all_members_share_the_regular_flush) {
  install();
  written_while_idle(minutes(70));
  for (std::size_t node = 0; node < 3; ++node) restart_with_scrub(node);
  const Bytes state = file("state.db");
  const Bytes wal = file("state.db-scratch");
  const std::uint64_t early = written_while_idle(minutes(25)).state;
  EXPECT_TRUE(file("state.db") == state);
  EXPECT_TRUE(file("state.db-scratch") == wal);
  EXPECT_LT(early + written_while_idle(minutes(15)).state, 1'950'000U) << "one flush";
  EXPECT_LT(file("state.db-scratch").size(), 300'000U) << "the kernel writes it";
  for (std::size_t node = 0; node < 3; ++node) EXPECT_EQ(scrubs_of(node), 1) << node;
  EXPECT_TRUE(cluster_.damage_reports().empty());
  expect_all_kept_after_a_power_cut();
}

TEST_F(HomeLabWritesTest, a_hash_brings_the_flush_forward) {
  for (const minutes time : {minutes(5), minutes(20)}) {  // the second commit begins a checkpoint
    written_while_idle(time);
    const Bytes before = file("state.db");
    ASSERT_TRUE(cluster_.wait(cluster_.member(follower_).hash_kv({})));
    cluster_.run_for(seconds(1));
    EXPECT_FALSE(file("state.db") == before);
    EXPECT_EQ(file("state.db-scratch").size(), 0U) << "or the kernel writes it, too";
  }
  const Bytes state = file("state.db");
  written_while_idle(minutes(25));
  EXPECT_TRUE(file("state.db") == state) << "the regular flush comes later";
  expect_all_kept_after_a_power_cut();
}

}  // namespace
}  // namespace tripod::etcd
