#include "firmware/alerts/book.h"

#include <gtest/gtest.h>

#include <format>

#include "firmware/alerts/message.h"

namespace tripod::alerts {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;

constexpr WallTime start{std::chrono::days(20'000)};

/// Three boards and what they see. Each has its own book; what was told is shared.
class BookTest : public testing::Test {
 protected:
  Facts seen_by(int board) const {
    const auto member = [&](int each) {
      const auto number = static_cast<std::uint64_t>(each);
      return Neighbour{number, std::format("board-{}", each), runs_.at(each)};
    };
    Facts facts{.self = member(board), .board = {.disk_free_bytes = std::uint64_t{10} << 30}};
    for (const auto& [each, runs] : runs_) {
      if (each != board) facts.others.push_back(member(each));
    }
    const auto running = std::ranges::count_if(runs_, [](const auto& each) { return each.second; });
    facts.has_leader = running > 1;
    facts.leads = facts.has_leader && leader_ == board;
    return facts;
  }

  /// What the boards that run tell now: "1: BoardGone/board-3", with '-' in front of ends.
  std::vector<std::string> look() {
    std::vector<std::string> said;
    for (const auto& [board, runs] : runs_) {
      if (!runs) continue;
      Facts facts = seen_by(board);
      if (change_) change_(facts);
      Book& book = books_.try_emplace(board, minutes(3)).first->second;
      for (Alert& alert : book.look(facts, told_, {MonotonicTime(now_), start + micros()})) {
        const std::string name = name_of(alert.subject());
        said.push_back(std::format("{}: {}{}", board, alert.ended ? "-" : "", name));
        std::erase_if(told_, [&](const Alert& each) { return name_of(each.subject()) == name; });
        if (!alert.ended) told_.push_back(std::move(alert));
      }
    }
    return said;
  }
  std::vector<std::string> after(Duration time) {
    now_ += time;
    return look();
  }
  std::chrono::microseconds micros() const {
    return std::chrono::duration_cast<std::chrono::microseconds>(now_);
  }

  using Said = std::vector<std::string>;
  std::map<int, bool> runs_{{1, true}, {2, true}, {3, true}};
  int leader_ = 2;
  std::function<void(Facts&)> change_;
  std::map<int, Book> books_;
  std::vector<Alert> told_;
  Duration now_{};
};

TEST_F(BookTest, one_board_tells_of_one_that_is_gone_and_of_its_return) {
  EXPECT_EQ(look(), Said{});
  runs_[3] = false;
  EXPECT_EQ(look(), Said{});
  EXPECT_EQ(after(seconds(179)), Said{}) << "it may only have been restarted";
  EXPECT_EQ(after(seconds(1)), Said{"2: BoardGone/board-3"});
  EXPECT_EQ(after(minutes(60)), Said{});
  runs_[3] = true;
  EXPECT_EQ(look(), Said{"2: -BoardGone/board-3"});
  EXPECT_EQ(after(minutes(60)), Said{});
}

TEST_F(BookTest, says_nothing_twice_whoever_leads_or_restarts) {
  runs_[3] = false;
  look();
  EXPECT_EQ(after(minutes(3)), Said{"2: BoardGone/board-3"});
  leader_ = 1;
  books_.clear();
  EXPECT_EQ(after(minutes(1)), Said{});
  EXPECT_EQ(after(minutes(10)), Said{});
  runs_[3] = true;
  EXPECT_EQ(look(), Said{"1: -BoardGone/board-3"});
}

TEST_F(BookTest, a_short_break_does_not_add_up) {
  runs_[3] = false;
  look();
  after(minutes(2));
  runs_[3] = true;
  look();
  runs_[3] = false;
  EXPECT_EQ(after(minutes(2)), Said{});
  EXPECT_EQ(after(minutes(2)), Said{});
  EXPECT_EQ(after(minutes(1)), Said{"2: BoardGone/board-3"});
}

TEST_F(BookTest, the_last_board_speaks_for_a_cluster_without_a_leader) {
  runs_[1] = runs_[2] = false;
  EXPECT_EQ(look(), Said{});
  EXPECT_EQ(after(minutes(3)),
            (Said{"3: BoardGone/board-1", "3: BoardGone/board-2", "3: NoQuorum/"}));
  runs_[2] = true;
  EXPECT_EQ(look(), (Said{"2: -BoardGone/board-2", "2: -NoQuorum/"})) << "the new leader knows";
}

TEST_F(BookTest, without_a_leader_only_the_first_of_those_that_hear_one_another_speaks) {
  change_ = [](Facts& facts) { facts.has_leader = facts.leads = false; };
  look();
  EXPECT_EQ(after(minutes(3)), Said{"1: NoQuorum/"});
}

TEST_F(BookTest, a_board_tells_of_its_own_disk_and_certificates) {
  change_ = [](Facts& facts) {
    if (facts.self.id == 3) facts.board.disk_free_bytes = disk_free_bytes_min - 1;
    if (facts.self.id == 1)
      facts.board.certificate = {"board", start - std::chrono::days(360),
                                 start + std::chrono::days(5)};
  };
  look();
  EXPECT_EQ(after(minutes(3)), (Said{"1: CertificateEnds/board-1", "3: DiskNearlyFull/board-3"}));
  change_ = {};
  EXPECT_EQ(look(), (Said{"1: -CertificateEnds/board-1", "3: -DiskNearlyFull/board-3"}));
}

TEST_F(BookTest, what_a_board_knew_alone_ends_when_it_is_removed) {
  change_ = [](Facts& facts) {
    if (facts.self.id == 3) facts.board.disk_free_bytes = 0;
  };
  look();
  EXPECT_EQ(after(minutes(3)), Said{"3: DiskNearlyFull/board-3"});
  runs_[3] = false;
  EXPECT_EQ(look(), Said{}) << "nobody knows whether there is room now";
  runs_.erase(3);
  EXPECT_EQ(look(), Said{"2: -DiskNearlyFull/board-3"});
}

TEST_F(BookTest, damaged_data_are_told_at_once) {
  change_ = [](Facts& facts) { facts.damaged = {"board-1"}; };
  EXPECT_EQ(look(), Said{"2: DataDamaged/board-1"});
}

TEST(Findings, a_certificate_is_late_only_when_no_renewal_would_have_left_so_little) {
  const auto ends_soon = [](Duration lifetime, Duration left) {
    const auto in_micros = [](Duration each) {
      return std::chrono::duration_cast<std::chrono::microseconds>(each);
    };
    Facts facts;
    facts.board.certificate = {"board", start - in_micros(lifetime - left),
                               start + in_micros(left)};
    return !find(facts, start).empty();
  };
  using std::chrono::days;
  EXPECT_TRUE(ends_soon(days(365), days(29)));
  EXPECT_FALSE(ends_soon(days(365), days(31)));
  EXPECT_FALSE(ends_soon(days(1), std::chrono::hours(7))) << "short ones are renewed late, too";
  EXPECT_TRUE(ends_soon(days(1), std::chrono::hours(3)));
}

TEST_F(BookTest, the_leader_reports_volumes_and_gives_degraded_ones_time_to_resync) {
  std::vector<VolumeFacts> volumes = {{"a/1", "Degraded", ""},
                                      {"a/2", "Unavailable", ""},
                                      {"a/3", "Lost", ""},
                                      {"a/4", "Healthy", ""},
                                      {"a/5", "Creating", ""}};
  change_ = [&](Facts& facts) { facts.volumes = volumes; };
  EXPECT_EQ(look(), Said{});
  EXPECT_EQ(after(minutes(3)), (Said{"2: VolumeUnavailable/a/2", "2: VolumeLost/a/3"}));
  EXPECT_EQ(after(minutes(11)), Said{});
  EXPECT_EQ(after(minutes(1)), Said{"2: VolumeDegraded/a/1"});
  volumes[0].state = "Healthy";
  EXPECT_EQ(look(), Said{"2: -VolumeDegraded/a/1"});
}

TEST_F(BookTest, the_leader_reports_a_damaged_volume_and_each_board_its_own_warnings) {
  std::string warnings = "it is full";
  change_ = [&](Facts& facts) {
    facts.volumes = {{"a/1", "Damaged", ""},
                     {"a/2", "Healthy", "", facts.self.name == "board-3" ? warnings : ""}};
  };
  EXPECT_EQ(look(), Said{});
  EXPECT_EQ(after(minutes(3)), (Said{"2: VolumeDamaged/a/1", "3: VolumeWarning/board-3/a/2"}));
  EXPECT_EQ(after(minutes(60)), Said{});
  warnings.clear();
  EXPECT_EQ(look(), Said{"3: -VolumeWarning/board-3/a/2"});
}

}  // namespace
}  // namespace tripod::alerts
