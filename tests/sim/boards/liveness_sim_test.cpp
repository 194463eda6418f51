// TRIPOD_SEEDS=3000 runs so many seeds, from TRIPOD_SEED on. TRIPOD_SEED=17 alone runs that one.

#include <gtest/gtest.h>

#include <print>
#include <sstream>

#include "tests/sim/boards/cluster.h"
#include "tests/sim/boards/liveness.h"
#include "tests/sim/child_process.h"
#include "tests/sim/seeds.h"

namespace tripod::node::sim {
namespace {

Report run_in_child(std::uint64_t seed) {
  certificates();  // made once for all children
  const Result<std::string> text = test::run_in_child([seed] {
    const Report report = check_liveness(seed);
    return std::format("{:d} {} {} {} {}\n{}\n", report.slow_card_timing, report.settled_after,
                       report.no_quorum_after, report.trace_hash, report.scenario,
                       report.violation);
  });
  if (!text) return {.violation = text.error().message};
  Report report;
  std::istringstream in(*text);
  in >> report.slow_card_timing >> report.settled_after >> report.no_quorum_after >>
      report.trace_hash;
  std::getline(in, report.scenario);
  std::getline(in, report.violation);
  return report;
}

TEST(Liveness, a_majority_becomes_available_and_a_minority_says_that_it_is_not) {
  const std::uint64_t chosen = test::number_from_environment("TRIPOD_SEED", 0);
  const std::uint64_t first = std::max<std::uint64_t>(chosen, 1);
  const std::uint64_t count = test::seeds_to_run(chosen != 0 ? 1 : 100);
  std::map<bool, std::vector<double>> settled;
  double no_quorum_max = 0;
  for (std::uint64_t seed = first; seed < first + count; ++seed) {
    const Report report = run_in_child(seed);
    if (!report.violation.empty()) {
      ADD_FAILURE() << "TRIPOD_SEED=" << seed << ":" << report.scenario << ": " << report.violation;
      continue;
    }
    settled[report.slow_card_timing].push_back(report.settled_after);
    no_quorum_max = std::max(no_quorum_max, report.no_quorum_after);
  }
  for (auto& [slow_cards, times] : settled) {
    std::ranges::sort(times);
    std::println("{} timing, {} seeds: settled after {:.1f} election timeouts, at worst {:.1f}",
                 slow_cards ? "slow-card" : "default", times.size(), times[times.size() / 2],
                 times.back());
  }
  std::println("a minority reported a quorum for at most {:.2f} election timeouts", no_quorum_max);
}

TEST(Liveness, a_seed_repeats) {
  const Report report = run_in_child(1);
  EXPECT_NE(report.trace_hash, 0U);
  EXPECT_EQ(run_in_child(1).trace_hash, report.trace_hash);
}

}  // namespace
}  // namespace tripod::node::sim
