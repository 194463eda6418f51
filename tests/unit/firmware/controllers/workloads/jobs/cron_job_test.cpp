#include "firmware/controllers/workloads/jobs/cron_job.h"

#include "firmware/controllers/workloads/jobs/job.h"
#include "tests/unit/firmware/controllers/cluster.h"

namespace tripod::controllers {
namespace {

constexpr std::string_view key = "default/tick";

struct CronJobTest : ClusterTest {
  void make(std::string_view policy, std::string_view schedule = "* * * * *") {
    api.put("cronjobs", parse(std::format(R"({{"metadata":{{"name":"tick","namespace":"default"}},
      "spec":{{"schedule":"{}","concurrencyPolicy":"{}","successfulJobsHistoryLimit":2,
      "failedJobsHistoryLimit":1,"jobTemplate":{{"metadata":{{"labels":{{"a":"b"}}}},"spec":{{
        "completions":1,"parallelism":1,"template":{{"spec":{{"restartPolicy":"Never"}}}}}}}}}}}})",
                                          schedule, policy)));
  }
  void complete_jobs() {
    for (const json::Value& job : api.list("jobs")) {
      if (!job_result(job).empty()) continue;
      api.modify("jobs", kube::key_of(job), [&](json::Value& object) {
        kube::set_condition(object,
                            {.type = "Complete", .status = "True", .reason = {}, .message = {}},
                            loop.wall_now());
        json::set(object, {"status", "completionTime"}, json::Value(to_rfc3339(loop.wall_now())));
      });
    }
  }
  std::size_t active() {
    const json::Array* all = json::get_array(*api.find("cronjobs", key), "status", "active");
    return all ? all->size() : 0;
  }
};

TEST_F(CronJobTest, starts_a_job_each_minute_and_keeps_the_latest) {
  make("Allow");
  start();
  loop.run_for(61s);
  ASSERT_EQ(api.list("jobs").size(), 1U);
  const json::Value job = api.list("jobs")[0];
  EXPECT_EQ(kube::label(job, "a"), "b");
  EXPECT_EQ(kube::controller_of(job)->kind, "CronJob");
  EXPECT_EQ(active(), 1U);
  EXPECT_EQ(json::get_string(*api.find("cronjobs", key), "status", "lastScheduleTime"),
            kube::annotation(job, "batch.kubernetes.io/cronjob-scheduled-timestamp"));
  for (int minute = 0; minute < 4; ++minute) {
    complete_jobs();
    loop.run_for(60s);
  }
  EXPECT_EQ(active(), 1U);
  EXPECT_EQ(api.list("jobs").size(), 3U);  // two that succeeded, and one that runs
  EXPECT_EQ(count_events("SawCompletedJob"), 4U);
}

TEST_F(CronJobTest, forbids_or_replaces_what_still_runs) {
  make("Forbid");
  start();
  loop.run_for(200s);
  ASSERT_EQ(api.list("jobs").size(), 1U);
  const std::string first(kube::name_of(api.list("jobs")[0]));
  api.modify("cronjobs", key, [](json::Value& object) {
    json::set(object, {"spec", "concurrencyPolicy"}, "Replace");
  });
  loop.run_for(61s);
  ASSERT_EQ(api.list("jobs").size(), 1U);
  EXPECT_NE(kube::name_of(api.list("jobs")[0]), first);
}

TEST_F(CronJobTest, a_late_leader_starts_only_the_last_job_that_is_due) {
  make("Allow", "0 * * * *");
  loop.jump(std::chrono::hours(5000));
  start();
  loop.run_for(10s);
  EXPECT_EQ(api.list("jobs").size(), 1U);
  EXPECT_EQ(count_events("TooManyMissedTimes"), 1U);
  const auto scheduled = kube::time_at(*api.find("cronjobs", key), {"status", "lastScheduleTime"});
  ASSERT_TRUE(scheduled);
  EXPECT_EQ(*scheduled, std::chrono::floor<std::chrono::hours>(loop.wall_now()));
}

TEST_F(CronJobTest, keeps_only_so_many_failed_jobs) {
  make("Allow");
  start();
  loop.run_for(61s);
  for (int minute = 0; minute < 4; ++minute) {
    for (const json::Value& job : api.list("jobs")) {
      api.modify("jobs", kube::key_of(job), [&](json::Value& object) {
        kube::set_condition(object, {"Failed", "True", {}, {}}, loop.wall_now());
      });
    }
    loop.run_for(60s);
  }
  EXPECT_EQ(api.list("jobs").size(), 2U);  // one that failed, and one that runs
}

TEST(CronJobSchedule, is_read_in_its_time_zone_and_missed_after_the_starting_deadline) {
  json::Value cron = ClusterTest::parse(R"({"metadata":{"name":"c","namespace":"default"},
    "spec":{"schedule":"0 8 * * *","timeZone":"Europe/Berlin"},
    "status":{"lastScheduleTime":"2026-01-01T07:00:00Z"}})");
  const auto started_for = [&](std::int64_t deadline_seconds) {
    json::set(cron, {"spec", "startingDeadlineSeconds"}, deadline_seconds);
    const Decision decision = reconcile_cron_job(cron, {}, *parse_rfc3339("2026-01-02T07:10:00Z"));
    if (decision.writes.empty()) return std::string();
    return std::string(kube::annotation(decision.writes.back().body,
                                        "batch.kubernetes.io/cronjob-scheduled-timestamp"));
  };
  EXPECT_EQ(started_for(900), "2026-01-02T08:00:00+01:00");
  EXPECT_EQ(started_for(300), "");
}

}  // namespace
}  // namespace tripod::controllers
