#include "firmware/balancer/address/contest.h"

#include <gtest/gtest.h>

namespace tripod::balancer {
namespace {

using namespace std::chrono_literals;
using Kind = Move::Kind;

const Candidate one{.board = "board-1", .server = "10.0.0.1:6444", .tenure = 100};
const Candidate two{.board = "board-2", .server = "10.0.0.2:6444", .tenure = 200};
const Candidate three{.board = "board-3", .server = "10.0.0.3:6444", .tenure = 300};

/// Board 2, which is not the designated one.
struct ContestTest : testing::Test {
  ContestTest() { contest.set_well(true, now); }
  /// A look that took two milliseconds.
  void see(std::int64_t version, const Record& record) {
    contest.saw(version, record, now, now + 2ms);
    now += 2ms;
  }
  Move next() const { return contest.next(now); }

  Times times;
  MonotonicTime now{1h};
  Contest contest{two, false, times};
};

TEST_F(ContestTest, holder_may_answer_only_for_a_while_after_each_look) {
  see(1, {.holder = two});
  EXPECT_TRUE(contest.may_answer(now));
  EXPECT_FALSE(contest.may_answer(now + times.look_max));
  contest.saw(1, {.holder = two}, now, now + 2 * times.look_max);
  EXPECT_FALSE(contest.may_answer(now + 2 * times.look_max)) << "the look took too long";
  see(2, {.holder = two, .claimant = three});
  EXPECT_FALSE(contest.may_answer(now)) << "somebody waits for it to stop";
}

TEST_F(ContestTest, holder_that_is_well_writes_a_claim_away_and_yields_to_the_designated_board) {
  see(1, {.holder = two, .claimant = three});
  EXPECT_EQ(next().kind, Kind::write);
  EXPECT_EQ(next().record, Record{.holder = two});
  see(2, {.holder = two, .claimant = one, .preferred = true});
  EXPECT_EQ(next().kind, Kind::give_up);
  EXPECT_EQ(next().record, Record{.holder = one});
}

TEST_F(ContestTest, silent_holder_is_succeeded_only_when_its_time_is_over) {
  see(1, {.holder = one});
  contest.heard(false, now);
  EXPECT_EQ(next().kind, Kind::none) << "once is no silence";
  contest.heard(false, now);
  ASSERT_EQ(next().kind, Kind::write);
  EXPECT_EQ(next().record, (Record{.holder = one, .claimant = two}));
  see(2, next().record);
  const MonotonicTime claimed = now;
  EXPECT_EQ(next().kind, Kind::none);
  now = claimed + times.tenure();
  ASSERT_EQ(next().kind, Kind::take_over);
  EXPECT_EQ(next().when, claimed + times.claim());
  EXPECT_GT(next().when, claimed + times.tenure());
  EXPECT_EQ(next().record, Record{.holder = two});
}

TEST_F(ContestTest, holder_that_answers_again_has_longer_to_refute_the_claim) {
  see(1, {.holder = one, .claimant = two});
  contest.heard(true, now);
  now += times.claim();
  EXPECT_EQ(next().kind, Kind::none);
  now += times.settling;
  EXPECT_EQ(next().kind, Kind::take_over);
}

TEST_F(ContestTest, holder_whose_looks_stay_late_asks_for_a_successor) {
  const auto see_late = [this](std::int64_t version, const Record& record) {
    contest.saw(version, record, now, now + 1s);
    now += 1s;
  };
  for (int look = 0; look < 10; ++look) {
    see_late(1, {.holder = two});
    EXPECT_EQ(next().kind, Kind::none);
  }
  see_late(1, {.holder = two});
  ASSERT_EQ(next().record, (Record{.holder = two, .leaving = true}));
  now += 1min;
  see_late(2, next().record);
  EXPECT_EQ(next().kind, Kind::none) << "without a successor it keeps trying";
  Contest recovered = contest;
  recovered.saw(2, contest.record(), now, now);
  EXPECT_EQ(recovered.next(now).record, Record{.holder = two});
  see_late(3, {.holder = two, .leaving = true, .claimant = three});
  EXPECT_EQ(next().kind, Kind::give_up);
  see_late(4, {.holder = three, .leaving = true});
  EXPECT_EQ(next().kind, Kind::none) << "it is no better a successor";
}

TEST_F(ContestTest, designated_board_that_misses_the_holder_makes_an_ordinary_claim) {
  contest = Contest(two, true, times);
  contest.set_well(true, now);
  see(1, {.holder = one});
  contest.heard(false, now);
  contest.heard(false, now);
  EXPECT_EQ(next().record, (Record{.holder = one, .claimant = two}));
}

TEST_F(ContestTest, claimant_waits_by_the_extension_in_the_record) {
  see(1, {.holder = one, .claimant = two, .extension = 4s});
  const MonotonicTime claimed = now;
  contest.heard(false, now);
  contest.heard(false, now);
  now += 5s;
  EXPECT_EQ(next().kind, Kind::none);
  now = claimed + times.extended(4s).tenure() + 400ms;
  ASSERT_EQ(next().kind, Kind::take_over);
  EXPECT_GT(next().when, claimed + times.extended(4s).tenure());
  EXPECT_EQ(next().record.extension, 0s);
}

TEST_F(ContestTest, extension_is_used_only_when_it_is_allowed_and_recorded) {
  contest = Contest(two, false, Times::for_election_timeout(2500ms));
  contest.set_well(true, now);
  see(1, {.holder = two});
  EXPECT_EQ(next().kind, Kind::none);
  contest.allow_extension(true);
  EXPECT_EQ(contest.lifetime(), 1s);
  EXPECT_FALSE(contest.may_answer(now + 1s));
  ASSERT_EQ(next().record, (Record{.holder = two, .extension = 2s}));
  see(2, next().record);
  EXPECT_EQ(contest.lifetime(), 3s);
  EXPECT_TRUE(contest.may_answer(now + 1s));
  contest.allow_extension(false);
  EXPECT_EQ(contest.lifetime(), 1s);
  see(3, {.holder = two, .claimant = three, .extension = 2s});
  EXPECT_EQ(next().record.extension, 2s) << "the kernel may still have it for so long";
}

TEST_F(ContestTest, claim_that_was_refuted_makes_more_patient) {
  see(1, {.holder = one});
  int asked = 0;
  for (int claims = 0; claims < 3; ++claims) {
    for (asked = 0; next().kind == Kind::none; ++asked) contest.heard(false, now);
    see(contest.version() + 1, next().record);
    see(contest.version() + 1, {.holder = one});
  }
  EXPECT_EQ(asked, 8);
}

TEST_F(ContestTest, holder_that_was_only_slow_is_missed_as_soon_as_ever_once_it_answers) {
  see(1, {.holder = one});
  for (int claims = 0; claims < 3; ++claims) {
    while (next().kind == Kind::none) contest.heard(false, now);
    see(contest.version() + 1, next().record);
    see(contest.version() + 1, {.holder = one});
  }
  for (int i = 0; i < 24; ++i) contest.heard(true, now);
  for (int i = 0; i < 2; ++i) contest.heard(false, now);
  EXPECT_EQ(next().kind, Kind::write);
}

TEST_F(ContestTest, designated_board_leaves_an_address_that_has_just_moved_where_it_is) {
  Contest designated(one, true, times);
  designated.set_well(true, now);
  now += 2 * times.settling;
  designated.saw(1, {.holder = two}, now, now);
  EXPECT_EQ(designated.next(now + times.settling / 2).kind, Kind::none);
  EXPECT_EQ(designated.next(now + times.settling).kind, Kind::write);
}

TEST_F(ContestTest, of_two_designated_boards_the_holder_keeps_the_address) {
  Contest holder(two, true, times);
  holder.set_well(true, now);
  holder.saw(1, {.holder = two, .claimant = one, .preferred = true}, now, now);
  EXPECT_EQ(holder.next(now).kind, Kind::write);
  const Record refused{.holder = two, .preferred = true};
  EXPECT_EQ(holder.next(now).record, refused);

  Contest other(one, true, times);
  other.set_well(true, now);
  other.saw(1, {.holder = two}, now, now);
  now += times.settling;
  ASSERT_EQ(other.next(now).kind, Kind::write);
  other.saw(2, other.next(now).record, now, now);
  other.saw(3, refused, now, now);
  EXPECT_EQ(other.next(now + 10 * times.settling).kind, Kind::none) << "it claims without end";
}

TEST_F(ContestTest, designated_board_that_cannot_have_the_address_leaves_it_to_others) {
  Contest designated(one, true, times);
  designated.set_well(true, now);
  designated.cannot(now);
  designated.saw(1, {.holder = two}, now, now);
  EXPECT_EQ(designated.next(now + 10 * times.settling).kind, Kind::none);
  designated.saw(2, {.holder = two, .leaving = true}, now, now);
  EXPECT_EQ(designated.next(now + times.settling).kind, Kind::write) << "but takes its turn";
  designated.cannot(now);
  EXPECT_EQ(designated.next(now + times.settling).kind, Kind::none) << "it waits longer each time";
}

TEST_F(ContestTest, after_giving_up_an_old_look_gives_nothing_back) {
  see(1, {.holder = two, .claimant = one, .preferred = true});
  contest.gave_up();
  see(1, {.holder = two, .claimant = one, .preferred = true});  // the write did not arrive yet
  EXPECT_FALSE(contest.may_answer(now));
  EXPECT_EQ(next().kind, Kind::write);
  EXPECT_EQ(next().record, Record{.holder = one});
}

TEST_F(ContestTest, board_that_stops_asks_for_a_successor_and_waits_a_moment_for_it) {
  see(1, {.holder = two});
  contest.leave(now);
  ASSERT_EQ(next().kind, Kind::write);
  EXPECT_TRUE(next().record.leaving);
  see(2, next().record);
  EXPECT_EQ(next().kind, Kind::none);
  EXPECT_FALSE(contest.has_left());
  EXPECT_EQ(contest.next(now + times.successor_patience).kind, Kind::give_up);
  see(3, {.holder = two, .leaving = true, .claimant = three});
  EXPECT_EQ(next().record, Record{.holder = three});
  contest.gave_up();
  see(4, {.holder = three});
  EXPECT_TRUE(contest.has_left());
}

TEST_F(ContestTest, leader_of_the_store_lets_another_board_succeed) {
  contest.set_leads(true);
  see(1, {.holder = one, .leaving = true});
  EXPECT_EQ(next().kind, Kind::none);
  EXPECT_LT(contest.pause(now), times.courtesy) << "it looks again in time";
  EXPECT_EQ(contest.next(now + times.courtesy).record.claimant, two) << "nobody else came";
  see(2, {.holder = three});
  EXPECT_EQ(contest.former_holder(), one.board);
  see(3, {});
  see(4, {.holder = two});
  EXPECT_EQ(contest.former_holder(), three.board);
}

TEST_F(ContestTest, record_that_was_removed_is_waited_for_like_a_silent_holder) {
  see(0, {});
  EXPECT_EQ(contest.next(now + times.claim()).kind, Kind::none);
  EXPECT_EQ(contest.next(now + times.claim() + times.head_start).kind, Kind::take_over);
  Contest designated(one, true, times);
  designated.set_well(true, now);
  designated.saw(0, {}, now, now);
  EXPECT_EQ(designated.next(now + times.tenure()).kind, Kind::none);
  EXPECT_EQ(designated.next(now + times.claim()).kind, Kind::take_over);
}

TEST_F(ContestTest, board_that_cannot_serve_wants_nothing) {
  contest.set_well(false, now);
  see(1, {.holder = one, .leaving = true});
  EXPECT_EQ(next().kind, Kind::none);
  contest.set_well(true, now);
  EXPECT_EQ(next().kind, Kind::write);
  contest.cannot(now);
  EXPECT_EQ(next().kind, Kind::none) << "the kernel refused the address";
}

}  // namespace
}  // namespace tripod::balancer
