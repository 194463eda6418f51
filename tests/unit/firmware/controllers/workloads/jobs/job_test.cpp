#include "firmware/controllers/workloads/jobs/job.h"

#include "firmware/controllers/workloads/jobs/plan.h"
#include "tests/unit/firmware/controllers/cluster.h"

namespace tripod::controllers {
namespace {

constexpr std::string_view key = "default/pi";

struct JobTest : ClusterTest {
  void make(std::string_view spec) {
    api.put("jobs", parse(std::format(R"({{"metadata":{{"name":"pi","namespace":"default"}},
      "spec":{{"selector":{{"matchLabels":{{"job":"pi"}}}},
      "template":{{"metadata":{{"labels":{{"job":"pi"}}}},"spec":{{"restartPolicy":"Never",
        "containers":[{{"name":"c","image":"pi"}}]}}}},{}}}}})",
                                      spec)));
  }
  /// Ends running pods: those whose index or place in `fails` says so with that exit code.
  void end_pods(int exit_code = 0, std::string_view only_index = {}) {
    for (const json::Value& pod : api.list("pods")) {
      const std::string_view index =
          kube::annotation(pod, "batch.kubernetes.io/job-completion-index");
      if (!kube::is_pod_active(pod) || !kube::is_pod_ready(pod)) continue;
      if (!only_index.empty() && index != only_index) continue;
      api.modify("pods", kube::key_of(pod), [&](json::Value& object) {
        json::set(object, {"status"},
                  parse(std::format(R"({{"phase":"{}","containerStatuses":[{{"name":"c",
                    "restartCount":0,"state":{{"terminated":{{"exitCode":{},"finishedAt":"{}"}}}}
                    }}]}})",
                                    exit_code == 0 ? "Succeeded" : "Failed", exit_code,
                                    to_rfc3339(loop.wall_now()))));
      });
    }
  }
  std::string result() { return std::string(job_result(*api.find("jobs", key))); }
  std::string reason(std::string_view type) {
    const json::Value* condition = kube::condition(*api.find("jobs", key), type);
    return condition ? std::string(json::get_string(*condition, "reason")) : "";
  }
  std::int64_t count(std::string_view field) { return status("jobs", key, field); }
  std::size_t held() {
    const auto pods = api.list("pods");
    return static_cast<std::size_t>(std::ranges::count_if(pods, [](const json::Value& pod) {
      return kube::has_finalizer(pod, "batch.kubernetes.io/job-tracking");
    }));
  }
};

TEST_F(JobTest, runs_so_many_at_a_time_until_enough_have_succeeded) {
  make(R"("completions":5,"parallelism":2,"backoffLimit":6)");
  start();
  ASSERT_TRUE(settle([&] {
    end_pods();
    return !result().empty();
  }));
  EXPECT_EQ(result(), "Complete");
  EXPECT_EQ(count("succeeded"), 5);
  EXPECT_EQ(count("active"), 0);
  EXPECT_EQ(count("failed"), 0);
  EXPECT_EQ(reason("Complete"), "CompletionsReached");
  EXPECT_EQ(api.list("pods").size(), 5U);
  EXPECT_EQ(held(), 0U);
  EXPECT_LE(api.most_pods[std::string(kube::uid_of(*api.find("jobs", key)))], 2);
  EXPECT_EQ(count_events("Completed"), 1U);
}

TEST_F(JobTest, a_pod_that_is_deleted_and_succeeds_after_all_is_counted_once) {
  make(R"("completions":1,"parallelism":1,"backoffLimit":0)");
  start();
  ASSERT_TRUE(settle([&] { return count("ready") == 1; }));
  const std::string pod = kube::key_of(api.list("pods")[0]);
  api.intercept = [](const http::RequestHead& head) { return head.method == "PATCH" ? 500 : 0; };
  api.modify("pods", pod, [&](json::Value& object) {
    json::set(object, {"metadata", "deletionTimestamp"}, json::Value(to_rfc3339(loop.wall_now())));
    json::ensure_array(object, {"metadata", "finalizers"}).push_back("example.com/stay");
  });
  ASSERT_TRUE(settle([&] {
    return json::find(*api.find("jobs", key), "status", "uncountedTerminatedPods", "failed");
  }));
  api.modify("pods", pod, [](json::Value& object) {
    json::set(object, {"status", "phase"}, json::Value("Succeeded"));
  });
  const MonotonicTime since = loop.now();
  ASSERT_TRUE(settle([&] { return loop.now() - since > 5s; }));
  api.intercept = nullptr;
  ASSERT_TRUE(settle([&] { return !result().empty(); }, 120s));
  EXPECT_EQ(count("failed"), 1);
  EXPECT_EQ(count("succeeded"), 0);
}

TEST_F(JobTest, only_the_indexed_mode_tells_its_pods_apart) {
  start();
  for (const auto& [mode, is_indexed] : {std::pair("NonIndexed", false), {"Indexed", true}}) {
    SCOPED_TRACE(mode);
    make(std::format(R"("completions":2,"parallelism":2,"completionMode":"{}")", mode));
    ASSERT_TRUE(settle([&] { return count("ready") == 2; }));
    end_pods();
    ASSERT_TRUE(settle([&] { return result() == "Complete"; }));
    EXPECT_EQ(count("succeeded"), 2);
    EXPECT_EQ(json::get_string(*api.find("jobs", key), "status", "completedIndexes"),
              is_indexed ? "0,1" : "");
    api.remove("jobs", key);
    for (const json::Value& pod : api.list("pods")) {
      EXPECT_EQ(json::serialize(pod).contains("JOB_COMPLETION_INDEX"), is_indexed);
      EXPECT_EQ(json::find(pod, "spec", "hostname") != nullptr, is_indexed);
      api.remove("pods", kube::key_of(pod));
    }
    loop.run_for(5s);
  }
}

TEST_F(JobTest, gives_each_pod_an_index_and_counts_each_once) {
  make(R"("completions":4,"parallelism":4,"backoffLimit":6,"completionMode":"Indexed")");
  start();
  ASSERT_TRUE(settle([&] { return count("ready") == 4; }));
  const json::Value pod = api.list("pods")[2];
  EXPECT_TRUE(kube::name_of(pod).starts_with("pi-2-"));
  EXPECT_EQ(json::get_string(pod, "spec", "hostname"), "pi-2");
  end_pods(0, "1");
  end_pods(0, "3");
  ASSERT_TRUE(settle([&] { return count("succeeded") == 2; }));
  EXPECT_EQ(json::get_string(*api.find("jobs", key), "status", "completedIndexes"), "1,3");
  end_pods(1, "0");
  ASSERT_TRUE(settle([&] {
    end_pods();
    return !result().empty();
  }));
  EXPECT_EQ(json::get_string(*api.find("jobs", key), "status", "completedIndexes"), "0-3");
  EXPECT_EQ(count("failed"), 1);
}

TEST_F(JobTest, gives_up_after_so_many_failures_with_a_longer_pause_after_each) {
  make(R"("completions":1,"parallelism":1,"backoffLimit":2)");
  start();
  const MonotonicTime begin = loop.now();
  ASSERT_TRUE(settle(
      [&] {
        end_pods(7);
        return !result().empty();
      },
      120s));
  EXPECT_EQ(result(), "Failed");
  EXPECT_EQ(reason("Failed"), "BackoffLimitExceeded");
  EXPECT_EQ(count("failed"), 3);
  EXPECT_EQ(api.list("pods").size(), 3U);
  EXPECT_GE(loop.now() - begin, 30s);  // 10 and 20
  EXPECT_EQ(held(), 0U);
}

TEST_F(JobTest, fails_at_once_when_the_policy_says_so) {
  make(R"("completions":3,"parallelism":3,"backoffLimit":6,"podReplacementPolicy":"Failed",
    "podFailurePolicy":{"rules":[
      {"action":"Ignore","onPodConditions":[{"type":"DisruptionTarget","status":"True"}]},
      {"action":"FailJob","onExitCodes":{"operator":"In","values":[42]}}]})");
  start();
  ASSERT_TRUE(settle([&] { return count("ready") == 3; }));
  const std::string first = kube::key_of(api.list("pods")[0]);
  api.modify("pods", first, [&](json::Value& pod) {
    json::set(pod, {"status"}, parse(R"({"phase":"Failed","containerStatuses":[{"name":"c",
      "state":{"terminated":{"exitCode":42,"finishedAt":"2026-09-21T14:13:20Z"}}}]})"));
  });
  ASSERT_TRUE(settle([&] { return result() == "Failed"; }));
  EXPECT_EQ(reason("Failed"), "PodFailurePolicy");
  EXPECT_EQ(json::get_string(*kube::condition(*api.find("jobs", key), "Failed"), "message"),
            std::format("Container c for pod {} failed with exit code 42 matching FailJob rule at "
                        "index 1",
                        first));
  EXPECT_EQ(count("failed"), 3);
}

TEST_F(JobTest, ends_early_by_the_success_policy) {
  make(R"("completions":3,"parallelism":3,"backoffLimit":6,"completionMode":"Indexed",
    "successPolicy":{"rules":[{"succeededIndexes":"0-1","succeededCount":1}]})");
  start();
  ASSERT_TRUE(settle([&] { return count("ready") == 3; }));
  end_pods(0, "2");
  ASSERT_TRUE(settle([&] { return count("succeeded") == 1; }));
  EXPECT_EQ(reason("SuccessCriteriaMet"), "");
  end_pods(0, "1");
  ASSERT_TRUE(settle([&] { return !result().empty(); }));
  EXPECT_EQ(reason("Complete"), "SuccessPolicy");
  EXPECT_EQ(json::get_string(*api.find("jobs", key), "status", "completedIndexes"), "1,2");
}

TEST_F(JobTest, an_index_fails_for_itself) {
  make(R"("completions":2,"parallelism":2,"backoffLimit":2147483647,"completionMode":"Indexed",
    "backoffLimitPerIndex":1)");
  start();
  ASSERT_TRUE(settle([&] { return count("ready") == 2; }));
  end_pods(1, "1");
  ASSERT_TRUE(settle([&] { return count("ready") == 1; }));
  ASSERT_TRUE(settle([&] { return count("ready") == 2; }));  // another try, 10 s later
  end_pods(1, "1");
  ASSERT_TRUE(settle([&] { return count("failed") == 2; }));
  EXPECT_EQ(json::get_string(*api.find("jobs", key), "status", "failedIndexes"), "1");
  EXPECT_EQ(result(), "");
  end_pods(0, "0");
  ASSERT_TRUE(settle([&] { return !result().empty(); }));
  EXPECT_EQ(reason("Failed"), "FailedIndexes");
}

TEST_F(JobTest, suspended_pods_go_and_are_not_failures) {
  make(R"("completions":2,"parallelism":2,"backoffLimit":0,"suspend":false)");
  start();
  ASSERT_TRUE(settle([&] { return count("ready") == 2; }));
  const auto suspend = [&](bool value) {
    api.modify("jobs", key, [&](json::Value& job) { json::set(job, {"spec", "suspend"}, value); });
  };
  suspend(true);
  ASSERT_TRUE(settle([&] { return api.list("pods").empty() && count("active") == 0; }));
  EXPECT_EQ(kube::condition_status(*api.find("jobs", key), "Suspended"), "True");
  EXPECT_EQ(count("failed"), 0);
  suspend(false);
  ASSERT_TRUE(settle([&] {
    end_pods();
    return result() == "Complete";
  }));
  EXPECT_EQ(kube::condition_status(*api.find("jobs", key), "Suspended"), "False");
}

TEST_F(JobTest, the_time_of_a_suspension_does_not_count_for_the_deadline) {
  make(R"("completions":1,"parallelism":1,"backoffLimit":0,"activeDeadlineSeconds":60)");
  start();
  ASSERT_TRUE(settle([&] { return count("ready") == 1; }));
  api.modify("jobs", key, [](json::Value& job) { json::set(job, {"spec", "suspend"}, true); });
  loop.run_for(120s);
  api.modify("jobs", key, [](json::Value& job) { json::set(job, {"spec", "suspend"}, false); });
  EXPECT_TRUE(settle([&] { return count("ready") == 1; }));
}

TEST_F(JobTest, ends_at_its_deadline_and_is_removed_in_time) {
  make(R"("completions":1,"parallelism":1,"backoffLimit":6,"activeDeadlineSeconds":20,
          "ttlSecondsAfterFinished":30)");
  start();
  ASSERT_TRUE(settle([&] { return result() == "Failed"; }));
  EXPECT_EQ(reason("Failed"), "DeadlineExceeded");
  ASSERT_TRUE(settle(
      [&] { return !api.find("jobs", key) || kube::is_deleting(*api.find("jobs", key)); }, 40s));
}

TEST_F(JobTest, pods_of_a_job_that_is_gone_are_let_go) {
  make(R"("completions":1,"parallelism":1,"backoffLimit":6)");
  start();
  ASSERT_TRUE(settle([&] { return count("ready") == 1; }));
  api.remove("jobs", key);
  ASSERT_TRUE(settle([&] { return held() == 0; }));
}

TEST_F(JobTest, a_change_of_leader_counts_nothing_twice) {
  make(R"("completions":40,"parallelism":10,"backoffLimit":6)");
  start("a");
  loop.run_for(500ms);
  int round = 0;
  ASSERT_TRUE(settle(
      [&] {
        end_pods();
        if (++round == 5) {
          boards[0]->scope.cancel();
          start("b");
        }
        return !result().empty();
      },
      300s));
  EXPECT_EQ(count("succeeded"), 40);
  EXPECT_EQ(api.list("pods").size(), 40U);
}

TEST_F(JobTest, is_left_to_the_controller_that_manages_it) {
  make(R"("completions":1,"parallelism":1,"managedBy":"example.com/queue")");
  start();
  EXPECT_FALSE(settle([&] { return !api.list("pods").empty(); }, 20s));
  api.remove("jobs", key);
  make(R"("completions":1,"parallelism":1,"managedBy":"kubernetes.io/job-controller")");
  EXPECT_TRUE(settle([&] { return count("ready") == 1; }));
}

TEST(PodFailurePolicy, takes_the_first_rule_that_matches) {
  const json::Value job = ClusterTest::parse(R"({"spec":{"podFailurePolicy":{"rules":[
    {"action":"Count","onPodConditions":[{"type":"Checked","status":"False"}]},
    {"action":"Ignore","onExitCodes":{"containerName":"main","operator":"NotIn","values":[1]}}
    ]}}})");
  const auto counts = [&](std::string_view container, int code, std::string_view checked) {
    const json::Value pod = ClusterTest::parse(std::format(R"({{"status":{{
      "containerStatuses":[{{"name":"{}","state":{{"terminated":{{"exitCode":{}}}}}}}],
      "conditions":[{{"type":"Checked","status":"{}"}}]}}}})",
                                                           container, code, checked));
    return jobs::judge(job, pod).counts;
  };
  EXPECT_FALSE(counts("main", 2, "True"));
  EXPECT_TRUE(counts("main", 1, "True"));
  EXPECT_TRUE(counts("sidecar", 2, "True"));
  EXPECT_TRUE(counts("main", 2, "False"));
}

}  // namespace
}  // namespace tripod::controllers
