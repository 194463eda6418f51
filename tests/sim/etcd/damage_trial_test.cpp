// Healing never makes things worse than they would be without it.
#include "tests/sim/etcd/damage_trial.h"

#include <gtest/gtest.h>

#include <format>
#include <sstream>

#include "tests/sim/child_process.h"
#include "tests/sim/seeds.h"

namespace tripod::etcd::robustness {
namespace {

Result<TrialOutcome> run_in_child(std::uint64_t seed, bool heals) {
  std::istringstream text(TRY(test::run_in_child([&] {
    const TrialOutcome outcome = run_damage_trial(seed, heals);
    return std::format("{} {} {}", outcome.serving, outcome.whole_copies, outcome.keys_left);
  })));
  TrialOutcome outcome;
  text >> outcome.serving >> outcome.whole_copies >> outcome.keys_left;
  return outcome;
}

TEST(Healing, leaves_no_fewer_whole_copies_and_no_less_service_than_doing_nothing) {
  const std::uint64_t chosen = test::number_from_environment("TRIPOD_SEED", 0);
  const std::uint64_t first = std::max<std::uint64_t>(chosen, 1);
  const std::uint64_t count = test::seeds_to_run(chosen != 0 ? 1 : 100);
  std::uint64_t better = 0;
  for (std::uint64_t seed = first; seed < first + count; ++seed) {
    SCOPED_TRACE(std::format("TRIPOD_SEED={}: {}", seed, describe_damage_trial(seed)));
    const Result<TrialOutcome> off = run_in_child(seed, false);
    const Result<TrialOutcome> on = run_in_child(seed, true);
    EXPECT_TRUE(off) << "a member has ended without healing";
    EXPECT_TRUE(on) << "a member has ended with healing";
    if (!off || !on) continue;
    EXPECT_GE(on->serving, off->serving);
    EXPECT_GE(on->whole_copies, off->whole_copies);
    EXPECT_GE(on->keys_left, off->keys_left);
    if (on->serving > off->serving || on->whole_copies > off->whole_copies) ++better;
  }
  std::printf("healing has helped in %s of %s seeds\n", std::to_string(better).c_str(),
              std::to_string(count).c_str());
  EXPECT_GE(better, count / 5);
}

}  // namespace
}  // namespace tripod::etcd::robustness
