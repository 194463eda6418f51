#pragma once
// The setting `eviction-hard`: how little of a resource may be left before pods are evicted. Pure.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "platform/base/result.h"

namespace tripod::kubelet {

struct Threshold {
  std::uint64_t amount = 0;
  double percent = 0;  // of the capacity; one of the two is 0

  std::uint64_t of(std::uint64_t capacity) const;
};

/// By signal, such as "nodefs.available".
using Thresholds = std::multimap<std::string, Threshold, std::less<>>;

/// Each entry is like "nodefs.available<5%" or "memory.available<100Mi". Images are on the node's
/// disk, so a signal of imagefs becomes that of nodefs.
Result<Thresholds> parse_thresholds(const std::vector<std::string>& entries);

/// What they ask of a disk of that size. None if they do not name the disk.
std::optional<std::uint64_t> given_disk_threshold(const Thresholds& thresholds,
                                                  std::uint64_t disk_bytes);

}  // namespace tripod::kubelet
