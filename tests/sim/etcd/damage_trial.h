#pragma once
// Deals damage to any number of members, which may be more than a cluster can survive. The seed
// alone decides what is dealt, so a trial with healing can be compared with one without.

#include <cstdint>
#include <string>

namespace tripod::etcd::robustness {

struct TrialOutcome {
  std::size_t serving = 0;       // members that read and write at the end
  std::size_t whole_copies = 0;  // members whose log and state are whole, with all right values
  std::size_t keys_left = 0;     // that any board has with the right value, also in a kept file
};

TrialOutcome run_damage_trial(std::uint64_t seed, bool heals);
/// What that seed deals.
std::string describe_damage_trial(std::uint64_t seed);

}  // namespace tripod::etcd::robustness
