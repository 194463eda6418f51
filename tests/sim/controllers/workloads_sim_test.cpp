// TRIPOD_SEEDS=5000 runs so many seeds, TRIPOD_SEED=17 that one alone.

#include <gtest/gtest.h>

#include "tests/sim/controllers/cluster.h"
#include "tests/sim/seeds.h"

namespace tripod::controllers::sim {
namespace {

Outcome run(std::uint64_t seed) {
  return Cluster(seed).run(std::chrono::seconds(60));
}

TEST(Workloads, are_as_they_were_asked_for_whatever_happens_to_their_controllers) {
  const std::uint64_t only = test::number_from_environment("TRIPOD_SEED", 0);
  const std::uint64_t first = only != 0 ? only : 1;
  const std::uint64_t last = only != 0 ? only : test::seeds_to_run(200);
  std::size_t writes = 0;
  int changes_of_leader = 0;
  for (std::uint64_t seed = first; seed <= last; ++seed) {
    const Outcome outcome = run(seed);
    writes += outcome.writes;
    changes_of_leader += outcome.changes_of_leader;
    std::string text;
    for (const std::string& each : outcome.violations) text += "\n  " + each;
    EXPECT_TRUE(outcome.violations.empty()) << "TRIPOD_SEED=" << seed << text;
    if (seed % 20 == 1) {
      EXPECT_EQ(run(seed).trace, outcome.trace) << "seed " << seed << " does not repeat";
    }
  }
  std::printf("%zu writes, %d changes of leader\n", writes, changes_of_leader);
  if (only == 0) EXPECT_GT(changes_of_leader, static_cast<int>(last));
}

struct CheckerTest : testing::Test {
  json::Value pod(std::string_view name) {
    return *json::parse(std::format(R"({{"metadata":{{"name":"{}","namespace":"default",
      "ownerReferences":[{{"kind":"ReplicaSet","uid":"{}","controller":true}}]}}}})",
                                    name, owner));
  }
  test::VirtualLoop loop;
  test::MemoryApi api{loop, loop};
  Checker checker{api, loop};
  std::string owner;
};

TEST_F(CheckerTest, notices_a_pod_too_many_and_one_that_runs_twice) {
  api.observe = [&](std::string_view type, std::string_view kind, const json::Value& object) {
    checker.see(type, kind, object);
  };
  owner = kube::uid_of(api.put("replicasets", *json::parse(R"({"metadata":{"name":"web",
    "namespace":"default"},"spec":{"replicas":1}})")));
  checker.started(api.put("pods", pod("one")));
  EXPECT_TRUE(checker.violations().empty());
  api.put("pods", pod("two"));
  ASSERT_EQ(checker.violations().size(), 1U);
  api.remove("pods", "default/one");
  checker.started(api.put("pods", pod("one")));
  EXPECT_EQ(checker.violations().back(), "two pods run as one");
}

TEST_F(CheckerTest, notices_a_pod_that_a_job_counts_twice) {
  checker.see("jobs", "MODIFIED", *json::parse(R"({"metadata":{"name":"sum","uid":"u"},
    "status":{"succeeded":1}})"));
  ASSERT_EQ(checker.violations().size(), 1U);
}

}  // namespace
}  // namespace tripod::controllers::sim
