#include "firmware/node/containment/containment.h"

#include <gtest/gtest.h>

#include "firmware/kube/client/informer.h"
#include "platform/async/child_scope.h"
#include "tests/unit/firmware/controllers/cluster.h"
#include "tests/unit/firmware/support/memory_crash_record.h"

namespace tripod::node {
namespace {

using namespace std::chrono_literals;
using kube::Work;
using os::ExitCause;

constexpr WallTime start{1'800'000'000s};

std::string web_id() {
  return Work::on("replicaset controller", kube::resources::replica_sets, "default/web").id();
}

/// As a new process has it: after a trip through the notes.
CrashHistory after(const CrashHistory& before, const os::LastExit& exit, WallTime now = start) {
  CrashHistory history = CrashHistory::decode(before.encode());
  history.add_exit(exit, "a", now);
  return history;
}

TEST(CrashHistoryTest, quarantines_grow_with_each_crash_up_to_a_day) {
  CrashHistory history;
  WallTime now = start;
  for (const auto length : {5min, 20min, 80min, 320min, 1280min, 1440min, 1440min}) {
    history = after(history, {ExitCause::crash, web_id()}, now);
    history.expire(now + length - 1s);
    ASSERT_TRUE(history.offenders().at(0).active);
    now += length;
    history.expire(now);
    ASSERT_FALSE(history.offenders().at(0).active);
  }
  history.expire(now + CrashHistory::probation);
  history.end_crash_series();
  EXPECT_EQ(history.encode(), "");
}

TEST(CrashHistoryTest, kills_count_only_when_three_in_a_row_hit_the_same_work) {
  CrashHistory history;
  for (const char* work : {"a", "a", "", "a", "a", "b", "b"})
    history = after(history, {ExitCause::killed, work});
  EXPECT_TRUE(history.offenders().empty());
  EXPECT_EQ(history.crashes_in_a_row(), 0);
  EXPECT_EQ(after(history, {ExitCause::killed, "b"}).offenders().size(), 1U);
}

TEST(CrashHistoryTest, lack_of_memory_blames_the_loop_at_once_and_a_lane_the_third_time) {
  EXPECT_EQ(after({}, {ExitCause::out_of_memory, "loop", "lane"}).offenders().at(0).work_id,
            "loop");
  const os::LastExit exit{ExitCause::out_of_memory, "", "lane"};
  const CrashHistory twice = after(after({}, exit), exit);
  EXPECT_TRUE(twice.offenders().empty());
  EXPECT_EQ(after(twice, exit).offenders().at(0).work_id, "lane");
}

TEST(CrashHistoryTest, a_crash_loop_delays_the_roles_until_a_clean_stop) {
  CrashHistory history;
  for (const auto delay : {0s, 0s, 30s, 60s, 120s, 240s, 240s}) {
    history = after(history, {ExitCause::crash});
    EXPECT_EQ(history.start_delay(), delay);
  }
  EXPECT_EQ(after(history, {ExitCause::none}).start_delay(), 0s);
}

TEST(CrashHistoryTest, a_clock_that_is_set_back_does_not_keep_a_quarantine_for_years) {
  CrashHistory history = after({}, {ExitCause::hang, web_id()});
  const WallTime earlier = start - 10'000h;
  history.expire(earlier);
  history.expire(earlier + CrashHistory::first_quarantine);
  EXPECT_FALSE(history.offenders().at(0).active);
}

TEST(CrashHistoryTest, notes_are_bounded_and_bad_notes_are_ignored) {
  CrashHistory history;
  for (int i = 0; i < 30; ++i)
    history = after(history, {ExitCause::crash, std::format("{:01000}", i)});
  EXPECT_LE(history.encode().size(), os::CrashRecord::notes_bytes_max);
  EXPECT_TRUE(CrashHistory::decode(history.encode()).offenders().back().work_id.ends_with("29"));
  for (const char* text : {"", "[", "7", R"({"offenders":[1,{"work":"a"}],"crashesInARow":-4})"})
    EXPECT_EQ(CrashHistory::decode(text).encode(), "");
}

TEST(CrashHistoryTest, the_fingerprint_changes_with_what_may_end_a_quarantine) {
  const auto fingerprint = [](std::string_view metadata, std::string_view rest = R"("spec":1)") {
    const json::Value object =
        *json::parse(std::format(R"({{"metadata":{{{}}},{}}})", metadata, rest));
    return fingerprint_of(&object);
  };
  const std::string plain = fingerprint("");
  EXPECT_EQ(fingerprint(R"("resourceVersion":"9")", R"("spec":1,"status":2)"), plain);
  EXPECT_EQ(fingerprint(R"("deletionTimestamp":"x","finalizers":["foregroundDeletion"])"), plain);
  EXPECT_NE(fingerprint("", R"("spec":2)"), plain);
  for (const char* metadata : {R"("uid":"2")", R"("labels":{"a":"b"})",
                               R"("annotations":{"a":"b"})", R"("deletionTimestamp":"x")"})
    EXPECT_NE(fingerprint(metadata), plain) << metadata;
  EXPECT_NE(fingerprint_of(nullptr), plain);
}

struct Board {
  Board(test::VirtualLoop& loop, test::MemoryApi& api, const std::string& name,
        test::MemoryCrashRecord given)
      : record(std::move(given)),
        world(loop, name),
        containment({.board = name}, record, world.world, metrics),
        scope(loop) {
    containment.use_api(api);
    scope.spawn(containment.run());
  }
  test::MemoryCrashRecord record;
  test::TestWorld world;
  metrics::Registry metrics;
  Containment containment;
  Scope scope;
};

struct ContainmentTest : controllers::ClusterTest {
  void TearDown() override {
    for (auto& board : contained) board->scope.cancel();
    ClusterTest::TearDown();
    boards.clear();
  }
  Board& boot(const std::string& name, os::LastExit exit = {}, std::string notes = {}) {
    test::MemoryCrashRecord record;
    record.exit = std::move(exit);
    record.saved = std::move(notes);
    return *contained.emplace_back(std::make_unique<Board>(loop, api, name, std::move(record)));
  }
  void lead(Board& board) {
    controllers::Config config = controllers::patient();
    config.quarantine = &board.containment.quarantine();
    start("leader", std::move(config));
  }
  void make_replica_set(std::string_view name) {
    api.put("replicasets", parse(std::format(R"({{"metadata":{{"name":"{0}","namespace":"default"}},
      "spec":{{"replicas":1,"selector":{{"matchLabels":{{"app":"{0}"}}}},"template":{{
      "metadata":{{"labels":{{"app":"{0}"}}}},"spec":{{"containers":[{{"name":"c"}}]}}}}}}}})",
                                             name)));
  }

  std::vector<std::unique_ptr<Board>> contained;
};

TEST_F(ContainmentTest, the_next_leader_skips_the_object_until_it_changes) {
  make_replica_set("web");
  make_replica_set("other");
  boot("crashed", {ExitCause::crash, web_id()});
  loop.run_for(2s);
  Board& next = boot("next");
  lead(next);
  loop.run_for(5s);
  EXPECT_EQ(status("replicasets", "default/other", "replicas"), 1);
  EXPECT_EQ(api.list("pods").size(), 1U);
  EXPECT_FALSE(next.record.seen.contains(web_id()));
  EXPECT_EQ(count_events("Quarantined"), 1U);
  EXPECT_TRUE(next.metrics.expose().contains("\ntripod_quarantined_objects 1"));
  api.modify("replicasets", "default/web",
             [](json::Value& set) { json::set(set, {"spec", "replicas"}, 2); });
  loop.run_for(5s);
  EXPECT_EQ(api.list("pods").size(), 3U);
  EXPECT_TRUE(next.record.seen.contains(web_id()));
  EXPECT_TRUE(next.metrics.expose().contains("\ntripod_quarantined_objects 0"));
}

TEST_F(ContainmentTest, the_event_waits_for_the_api_and_an_innocent_object_is_released) {
  make_replica_set("web");
  api.intercept = [](const http::RequestHead&) { return 503; };
  const Board& board = boot("a", {ExitCause::out_of_memory, web_id()});
  loop.run_for(20s);
  api.intercept = {};
  loop.run_for(20s);
  EXPECT_EQ(count_events("Quarantined"), 1U);
  EXPECT_TRUE(board.containment.quarantine().work_ids.contains(web_id()));
  loop.run_for(CrashHistory::first_quarantine);
  EXPECT_TRUE(board.containment.quarantine().work_ids.empty());
  loop.run_for(2h);
  EXPECT_EQ(board.record.saved, "");
}

Task<void> set_flag(bool* flag) {
  *flag = true;
  co_return;
}

TEST_F(ContainmentTest, roles_start_late_only_in_a_crash_loop) {
  Board& healthy = boot("healthy", {ExitCause::killed});
  const os::LastExit crash{ExitCause::crash};
  Board& looping = boot("looping", crash, after(after({}, crash), crash).encode());
  bool healthy_runs = false;
  bool looping_runs = false;
  healthy.scope.spawn(healthy.containment.run_role(set_flag(&healthy_runs)));
  looping.scope.spawn(looping.containment.run_role(set_flag(&looping_runs)));
  EXPECT_TRUE(healthy_runs);
  loop.run_for(29s);
  EXPECT_FALSE(looping_runs);
  EXPECT_EQ(count_events("RolesDelayed"), 1U);
  EXPECT_EQ(api.writes.size(), 1U);
  loop.run_for(2s);
  EXPECT_TRUE(looping_runs);
}

TEST_F(ContainmentTest, one_handler_misses_the_object_and_catches_up_with_one_change) {
  test::MemoryCrashRecord record;
  const std::string id =
      Work::on("event handler in a.cpp", kube::resources::pods, "default/p").id();
  kube::Quarantine quarantine{.record = record, .work_ids = {id}};
  std::vector<std::string> calls;
  kube::Store store;
  for (const std::string_view file : {"folder/a.cpp", "folder/b.cpp"}) {
    store.add_handler(kube::guard_handler(
        quarantine, loop, kube::resources::pods, file, [&](const kube::Change& change) {
          calls.push_back(std::format("{}: {} {}", Work::from_id(record.current()).task.substr(17),
                                      change.before ? "updated" : "added",
                                      json::get_string(*change.now, "spec")));
        }));
  }
  store.put(parse(R"({"metadata":{"name":"p","namespace":"default"},"spec":"1"})"));
  store.put(parse(R"({"metadata":{"name":"p","namespace":"default"},"spec":"2"})"));
  loop.run_for(5s);
  quarantine.work_ids.clear();
  loop.run_for(5s);
  EXPECT_EQ(calls,
            (std::vector<std::string>{"b.cpp: added 1", "b.cpp: updated 2", "a.cpp: added 2"}));
}

Task<void> note_steps(os::Clock* clock, const test::MemoryCrashRecord* record, std::string* steps,
                      bool nests) {
  *steps += record->current();
  std::ignore = co_await async::sleep_for(*clock, 1s);
  *steps += record->current();
  if (!nests) co_return;
  async::ChildScope scope(co_await async::current_scope());
  scope.spawn(note_steps(clock, record, steps, false));
  co_await scope.join();
  *steps += record->current();
}

TEST_F(ContainmentTest, every_step_of_a_task_is_recorded_and_nothing_between) {
  test::MemoryCrashRecord record;
  const kube::Quarantine quarantine{.record = record};
  std::string steps;
  std::string others;
  Scope scope(loop);
  scope.spawn(kube::run_recorded(&quarantine, "x", note_steps(&loop, &record, &steps, true)));
  scope.spawn(note_steps(&loop, &record, &others, true));
  loop.run_for(5s);
  EXPECT_EQ(steps, "xxxxx");
  EXPECT_EQ(others, "");
}

}  // namespace
}  // namespace tripod::node
