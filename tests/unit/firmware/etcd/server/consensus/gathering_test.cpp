#include "firmware/etcd/server/consensus/gathering.h"

#include <gtest/gtest.h>

#include <map>
#include <random>

namespace tripod::etcd {
namespace {

using std::chrono::microseconds;

/// A leader whose disks make one round durable after the other, in steps of a tenth of a
/// millisecond.
struct Leader {
  static constexpr Duration step = microseconds(100);
  static constexpr Duration round = Milliseconds(3);

  void write(std::size_t bytes = 1000) {
    gathering.add(raft::Propose{came.size(), nullptr}, 1, bytes, now);
    came.push_back(now);
  }
  /// How many were answered.
  std::size_t advance() {
    now += step;
    const std::size_t before = committed;
    if (syncing > committed && now >= synced_at) committed = syncing;
    gathering.committed({committed}, now);
    if (const auto due = gathering.due(); due && *due <= now) {
      for (const raft::Event& event : gathering.take()) {
        EXPECT_EQ(std::get<raft::Propose>(event).token, last) << "in order";
        held_longest = std::max(held_longest, now - came[last]);
        held_in_all += now - came[last++];
      }
      gathering.sent({last}, now);
    }
    if (syncing == committed && last > committed) {
      syncing = last;
      synced_at = now + round;
      ++syncs;
    }
    return committed - before;
  }
  /// Each writes again 1 to 6 ms after its answer.
  void serve(std::size_t writers, Duration time) {
    std::multimap<MonotonicTime, bool> returns;
    const auto come_back = [&] {
      returns.emplace(now + microseconds(1000 + random() % 5000), true);
    };
    for (std::size_t i = 0; i < writers; ++i) come_back();
    for (const MonotonicTime end = now + time; now < end;) {
      for (; !returns.empty() && returns.begin()->first <= now; returns.erase(returns.begin()))
        write();
      for (std::size_t answered = advance(); answered > 0; --answered) come_back();
    }
  }

  Gathering gathering;
  std::mt19937 random{1};
  MonotonicTime now{std::chrono::hours(1)};
  std::vector<MonotonicTime> came;
  std::size_t last = 0;
  std::size_t syncing = 0;
  std::size_t committed = 0;
  MonotonicTime synced_at;
  std::size_t syncs = 0;
  Duration held_longest{};
  Duration held_in_all{};
};

TEST(Gathering, a_few_writers_never_wait) {
  for (std::size_t writers = 1; writers < Gathering::crowd_min; ++writers) {
    Leader leader;
    leader.serve(writers, std::chrono::seconds(2));
    EXPECT_GT(leader.committed, 200 * writers);
    EXPECT_LE(leader.held_longest, Leader::step) << writers;
  }
}

TEST(Gathering, a_crowd_shares_its_syncs) {
  Leader leader;
  leader.serve(20, std::chrono::seconds(2));
  EXPECT_GE(leader.committed / leader.syncs, 13U) << "left alone they are 7 or 8";
}

TEST(Gathering, who_comes_after_the_crowd_has_left_does_not_wait) {
  Leader leader;
  leader.serve(20, std::chrono::seconds(1));
  for (int i = 0; i < 1000; ++i) leader.advance();
  EXPECT_EQ(leader.committed, leader.came.size());
  EXPECT_LE(leader.held_longest, Gathering::wait_max);
  leader.held_longest = {};
  leader.serve(1, std::chrono::seconds(1));
  EXPECT_LE(leader.held_longest, Leader::step);
}

TEST(Gathering, independent_writers_wait_about_two_rounds) {
  for (const unsigned per_round : {1U, 3U, 10U, 30U}) {
    Leader leader;
    for (int i = 0; i < 50'000; ++i) {
      if (leader.random() % 30 < per_round) leader.write();
      leader.advance();
    }
    EXPECT_LE(leader.held_in_all / leader.last, Leader::round * 5 / 2) << per_round;
    EXPECT_LE(leader.held_longest, Gathering::wait_max) << per_round;
  }
}

TEST(Gathering, nothing_waits_long_for_a_round_that_does_not_end_and_much_not_at_all) {
  Leader leader;
  const auto begin_round = [&] {
    std::ignore = leader.gathering.take();
    leader.gathering.sent({leader.came.size()}, leader.now);
  };
  for (std::size_t i = 0; i < Gathering::crowd_min; ++i) leader.write();
  begin_round();
  leader.write();
  EXPECT_EQ(leader.gathering.due(), leader.now + Gathering::wait_max);
  leader.write(Gathering::enough_bytes);
  EXPECT_EQ(leader.gathering.due(), leader.now);
  begin_round();
  EXPECT_FALSE(leader.gathering.due());
  for (std::size_t i = 0; i < Gathering::enough_commands; ++i) leader.write();
  EXPECT_EQ(leader.gathering.due(), leader.now);
}

}  // namespace
}  // namespace tripod::etcd
