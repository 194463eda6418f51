#include "firmware/node/damage/damage_record.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "firmware/health/diagnose.h"
#include "platform/sim/board.h"

namespace tripod::node {
namespace {

class DamageRecord : public testing::Test {
 protected:
  void record(const DamageEvent& event, DamageSource source = DamageSource::server) {
    now_ += std::chrono::seconds(1);
    EXPECT_TRUE(record_damage_of(source, storage_, "/data", event, now_));
  }
  void find_and_heal(const std::string& subject, DamageSource source = DamageSource::server) {
    record({subject}, source);
    record({.subject = subject, .is_healed = true}, source);
  }
  protocol::DamageReport report() { return read_damage(storage_, "/data"); }
  health::Problems problems() {
    const protocol::Status status{.state = protocol::ServerState::starting, .damage = report()};
    health::Problems all = health::diagnose({.boards = {{.name = "one", .status = status}}}, now_);
    std::erase_if(all, [](const health::Problem& each) { return each.subject.name != "one"; });
    return all;
  }
  std::vector<health::CheckId> failed_checks() {
    std::vector<health::CheckId> kinds;
    for (const health::Problem& problem : problems()) kinds.push_back(problem.id);
    return kinds;
  }

  sim::Random random_{1};
  sim::Disk disk_{"board", random_};
  sim::SimStorage storage_{disk_};
  WallTime now_{std::chrono::days(20000)};
};

TEST_F(DamageRecord, counts_an_incident_once_and_writes_only_news) {
  record({.subject = "etcd log", .is_healed = true});
  EXPECT_EQ(disk_.operations(), 0U);
  record({"etcd log", "a bad frame", "wait"});
  record({"etcd log", "a bad frame", "wait"});
  EXPECT_EQ(disk_.operations(), 1U);
  record({"etcd log", "no majority", "tripod logs BOARD"});
  EXPECT_EQ(health::to_text(problems()),
            "\nerror: one: its card or disk has damaged data: damage in etcd log: no majority\n  "
            "-> tripod logs one; if etcd's log is damaged on too many boards: tripod recover\n");
  record({.subject = "etcd log", .is_healed = true});
  EXPECT_EQ(report().found, 1);
  EXPECT_EQ(report().healed, 1);
  EXPECT_EQ(failed_checks(), std::vector{health::CheckId::damage_healed});
  now_ += std::chrono::days(3);
  EXPECT_TRUE(failed_checks().empty());
}

TEST_F(DamageRecord, asks_for_a_new_card_after_three_occasions) {
  for (int round = 0; round < 2; ++round) {
    find_and_heal("etcd log");
    find_and_heal("etcd state");
    find_and_heal("ca.key", DamageSource::supervisor);
  }
  now_ += std::chrono::days(80);
  EXPECT_TRUE(failed_checks().empty());
  find_and_heal("sa.key", DamageSource::supervisor);
  EXPECT_THAT(failed_checks(), testing::Contains(health::CheckId::damage_repeated));
  now_ += std::chrono::days(11);
  EXPECT_TRUE(failed_checks().empty());
}

TEST_F(DamageRecord, is_bounded_and_keeps_what_is_open) {
  record({"etcd log", std::string(100'000, '\xff')});
  for (int i = 0; i < 100; ++i) find_and_heal("layer");
  EXPECT_EQ(report().found, 101);
  EXPECT_EQ(report().incidents.size(), damage_incidents_max);
  EXPECT_TRUE(report().has_open_incident());
  EXPECT_LT(disk_.used_bytes(), 16U << 10);
}

TEST_F(DamageRecord, begins_anew_when_it_is_damaged) {
  find_and_heal("etcd log");
  const auto file = disk_.find(damage_file("/data", DamageSource::server));
  file->write(file->content().find("healedTime"), "i");
  EXPECT_TRUE(failed_checks().empty());
  record({"etcd state"});
  EXPECT_EQ(failed_checks(), std::vector{health::CheckId::damage_open});
}

}  // namespace
}  // namespace tripod::node
