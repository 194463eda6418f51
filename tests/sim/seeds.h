#pragma once
// How many seeds a simulation runs.

#include <algorithm>
#include <cstdint>
#include <cstdlib>

namespace tripod::test {

/// The number in an environment variable, or `otherwise` if it is not set.
inline std::uint64_t number_from_environment(const char* name, std::uint64_t otherwise) {
  const char* text = std::getenv(name);
  return text != nullptr ? std::strtoull(text, nullptr, 10) : otherwise;
}

/// TRIPOD_SEEDS if it is set. Otherwise TRIPOD_SEEDS_PERCENT of `usual`, and at least one.
inline std::uint64_t seeds_to_run(std::uint64_t usual) {
  const std::uint64_t percent = number_from_environment("TRIPOD_SEEDS_PERCENT", 100);
  return number_from_environment("TRIPOD_SEEDS", std::max<std::uint64_t>(usual * percent / 100, 1));
}

}  // namespace tripod::test
