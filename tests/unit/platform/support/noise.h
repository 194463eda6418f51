#pragma once
// Bytes that cannot be compressed, for tests that are about their number. The same each time.

#include <random>

#include "platform/base/bytes.h"

namespace tripod {

inline Bytes noise(std::size_t bytes, std::uint32_t seed = 1) {
  std::mt19937 random(seed);
  Bytes text(bytes, '\0');
  for (char& c : text) c = static_cast<char>(random());
  return text;
}

}  // namespace tripod
