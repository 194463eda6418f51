#pragma once
// One seeded run of an operator who makes mistakes: cards are wiped, cloned, rolled back to old
// images and restored on some boards only, force-new-cluster is set and forgotten, and boards boot
// in any order among power cuts and partitions. It checks that
//
// - no member ever holds a mixture of two histories;
// - of two members that stay connected, one holds a prefix of what the other holds;
// - a card that the operator did not touch never loses what it held;
// - force-new-cluster acts once;
// - the documented way out ends in one cluster with the chosen board's data.

#include <cstdint>
#include <string>
#include <vector>

namespace tripod::etcd {

struct MistakesResult {
  std::vector<std::string> violations;
  std::size_t mistakes = 0;
  std::size_t histories = 0;    // different ids that were seen
  std::size_t conflicts = 0;    // checks at which a member refused another history
  std::size_t data_losses = 0;  // members that stopped for lost data
  std::uint64_t trace_hash = 0;
};

MistakesResult run_mistakes(std::uint64_t seed);

}  // namespace tripod::etcd
