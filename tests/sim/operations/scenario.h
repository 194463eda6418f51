#pragma once
// What one seed does to a cluster that is set up, and what it checks (README.md).

#include "tests/sim/operations/testbed.h"

namespace tripod::operations::sim {

inline constexpr Topology topologies[] = {
    {.voters = 3},
    {.voters = 3, .has_witness = true},
    {.voters = 3, .workers = 1, .members_run_pods = true},
    {.voters = 1, .workers = 1, .members_run_pods = true, .has_virtual_ip = false},
    {.voters = 3, .has_virtual_ip = false},
    {.voters = 5},
    {.voters = 3, .has_witness = true, .workers = 1, .members_run_pods = true},
    {.voters = 1},
    {.voters = 3, .api_servers = 2},
    {.voters = 3, .workers = 1, .members_run_pods = true, .api_servers = 2}};

inline constexpr std::uint64_t first_external_seed = 1'000'000;

constexpr std::size_t topology_of(std::uint64_t seed) {
  constexpr std::size_t stacked = 8;
  if (seed < first_external_seed) return seed % stacked;
  return stacked + seed % (std::size(topologies) - stacked);
}

/// Returns its steps in words. The testbed has the violation, if there is one.
std::string run_scenario(Testbed& testbed, std::uint64_t seed);

/// Only the loss of a majority, and then the remedies.
std::string run_lost_majority(Testbed& testbed, std::uint64_t seed);

}  // namespace tripod::operations::sim
