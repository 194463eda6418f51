// TRIPOD_SEEDS=5000 runs so many seeds, from TRIPOD_SEED on. TRIPOD_SEED=17 alone runs that one.

#include <gtest/gtest.h>

#include <print>
#include <sstream>

#include "tests/sim/child_process.h"
#include "tests/sim/failover/faults.h"
#include "tests/sim/seeds.h"

namespace tripod::storage::sim {
namespace {

Outcome run_seed(std::uint64_t seed, Bug bug) {
  const Result<std::string> text = test::run_in_child([&] {
    const Outcome one = run_with_faults(seed, bug);
    return std::format("{} {} {} {} {} {} {}{}", one.trace_hash, one.failovers, one.dropped_disks,
                       one.lost_cards, one.rescues, one.survivors, one.unprotected_writes,
                       one.violation);
  });
  if (!text) return {.violation = text.error().message};
  Outcome one;
  std::istringstream in(*text);
  in >> one.trace_hash >> one.failovers >> one.dropped_disks >> one.lost_cards >> one.rescues >>
      one.survivors >> one.unprotected_writes;
  std::getline(in, one.violation);
  return one;
}

TEST(Failover, loses_no_write_and_has_one_writer_under_any_faults) {
  const std::uint64_t chosen = test::number_from_environment("TRIPOD_SEED", 0);
  const std::uint64_t first = std::max<std::uint64_t>(chosen, 1);
  const std::uint64_t count = test::seeds_to_run(chosen != 0 ? 1 : 200);
  Outcome all;
  for (std::uint64_t seed = first; seed < first + count; ++seed) {
    const Outcome one = run_seed(seed, Bug::none);
    if (!one.violation.empty()) ADD_FAILURE() << "TRIPOD_SEED=" << seed << ": " << one.violation;
    for (const auto field : {&Outcome::failovers, &Outcome::dropped_disks, &Outcome::lost_cards,
                             &Outcome::rescues, &Outcome::survivors, &Outcome::unprotected_writes})
      all.*field += one.*field;
  }
  std::println(
      "{} seeds: {} failovers, {} dropped disks, {} lost cards, {} rescues by the owner, {} kept "
      "copies with lost writes, {} unprotected writes",
      count, all.failovers, all.dropped_disks, all.lost_cards, all.rescues, all.survivors,
      all.unprotected_writes);
  if (count >= 20) EXPECT_GT(std::min({all.failovers, all.dropped_disks, all.lost_cards}), 0);
}

TEST(Failover, a_seed_repeats) {
  const Outcome one = run_seed(1, Bug::none);
  EXPECT_NE(one.trace_hash, 0U);
  EXPECT_EQ(run_seed(1, Bug::none).trace_hash, one.trace_hash);
}

TEST(Failover, planted_bugs_are_caught) {
  constexpr std::uint64_t seeds_max = 300;
  for (const Bug bug : {Bug::no_suspension, Bug::no_record, Bug::no_evidence}) {
    std::uint64_t seed = 1;
    while (seed < seeds_max && run_seed(seed, bug).violation.empty()) ++seed;
    EXPECT_LT(seed, seeds_max) << "bug " << static_cast<int>(bug);
  }
}

}  // namespace
}  // namespace tripod::storage::sim
