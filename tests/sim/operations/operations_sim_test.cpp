// TRIPOD_SEEDS=500 runs so many seeds, from TRIPOD_SEED on. TRIPOD_SEED=17 alone runs that one.
// TRIPOD_PLANT=1 plants the fault of Testbed::keeps_running_member in them.

#include <gtest/gtest.h>

#include <print>

#include "platform/base/text.h"
#include "tests/sim/child_process.h"
#include "tests/sim/operations/scenario.h"
#include "tests/sim/seeds.h"

namespace tripod::operations::sim {
namespace {

/// README.md says what each has found.
constexpr std::initializer_list<std::uint64_t> seeds_of_found_faults = {
    36, 43, 60, 63, 85, 88, 457, 577, 906, 1097, 1226, 1269, 1498, 1773, 2044, 2313};

/// Sets a cluster up in a child process, and gives `use` a function that runs a seed on a copy.
/// That returns the violation, or else "ok" and the hash of the trace.
using RunSeed = std::function<std::string(std::uint64_t)>;
std::string with_cluster(std::size_t topology, const std::function<std::string(RunSeed)>& use,
                         decltype(&run_scenario) scenario = run_scenario,
                         bool is_planted = std::getenv("TRIPOD_PLANT") != nullptr) {
  const Result<std::string> text = test::run_in_child([&] {
    const auto testbed = std::make_shared<Testbed>(topologies[topology]);
    test::leak(testbed);
    testbed->keeps_running_member = is_planted;
    return use([&](std::uint64_t seed) {
      const Result<std::string> outcome = test::run_in_child([&] {
        const std::string story = scenario(*testbed, seed);
        if (testbed->violation().empty())
          return std::format("ok {:016x}", testbed->lan.simulation.trace_hash());
        return std::format("{}\n    {}: {}", testbed->violation(), topologies[topology].text(),
                           story);
      });
      return outcome ? *outcome : outcome.error().message;
    });
  });
  return text ? *text : "the set-up has failed: " + text.error().message;
}

void expect_no_violation(const std::vector<std::uint64_t>& seeds) {
  for (std::size_t topology = 0; topology < std::size(topologies); ++topology) {
    std::vector<std::uint64_t> own = seeds;
    std::erase_if(own, [&](std::uint64_t seed) { return topology_of(seed) != topology; });
    if (own.empty()) continue;
    const std::string failed = with_cluster(topology, [&](const RunSeed& run) {
      std::string list;
      for (const std::uint64_t seed : own) {
        const std::string outcome = run(seed);
        if (outcome.starts_with("ok ")) continue;
        std::println("TRIPOD_SEED={}: {}", seed, outcome);
        std::fflush(stdout);
        list += std::format(" {}", seed);
      }
      return list;
    });
    EXPECT_EQ(failed, "");
  }
}

TEST(Operations, lose_no_write_and_leave_a_cluster_that_its_remedies_heal) {
  const std::uint64_t chosen = test::number_from_environment("TRIPOD_SEED", 0);
  std::vector<std::uint64_t> seeds(test::seeds_to_run(chosen != 0 ? 1 : 12));
  std::ranges::iota(seeds, std::max<std::uint64_t>(chosen, 1));
  if (chosen == 0) seeds.insert(seeds.end(), seeds_of_found_faults);
  expect_no_violation(seeds);
}

TEST(Operations, do_the_same_with_an_external_etcd) {
  if (test::number_from_environment("TRIPOD_SEED", 0) != 0) GTEST_SKIP();
  std::vector<std::uint64_t> seeds(test::seeds_to_run(12));
  std::ranges::iota(seeds, first_external_seed);
  expect_no_violation(seeds);
}

TEST(Operations, a_recovery_from_the_only_running_member_is_caught) {
  if (test::number_from_environment("TRIPOD_SEED", 0) != 0) GTEST_SKIP();
  std::uint64_t seed = 0;
  const std::string caught = with_cluster(
      0,
      [&](const RunSeed& run) {
        while (++seed <= 60) {
          if (run(seed).starts_with("lost writes")) return std::to_string(seed);
        }
        return std::string();
      },
      run_lost_majority, /*is_planted=*/true);
  seed = to_number<std::uint64_t>(caught).value_or(0);
  ASSERT_NE(seed, 0U) << caught;
  std::println("the planted fault loses writes in seed {} of a lost majority", seed);
  const std::string unplanted = with_cluster(
      0, [&](const RunSeed& run) { return run(seed); }, run_lost_majority, /*is_planted=*/false);
  EXPECT_TRUE(unplanted.starts_with("ok ")) << unplanted;
}

TEST(Operations, a_seed_repeats) {
  if (test::number_from_environment("TRIPOD_SEED", 0) != 0) GTEST_SKIP();
  const auto run_once = [] {
    return with_cluster(topology_of(1), [](const RunSeed& run) { return run(1); });
  };
  const std::string outcome = run_once();
  EXPECT_TRUE(outcome.starts_with("ok ")) << outcome;
  EXPECT_EQ(run_once(), outcome);
}

}  // namespace
}  // namespace tripod::operations::sim
