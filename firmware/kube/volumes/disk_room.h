#pragma once
// The one rule for how much a restore, an import, a clone or a change of class may write to a disk:
// it stays a margin above the free space at which the kubelet evicts pods. Pure.

#include <algorithm>
#include <cstdint>
#include <optional>

namespace tripod::kube {

/// `given`: what [kubelet] eviction-hard asks of this disk.
constexpr std::uint64_t disk_eviction_threshold(std::uint64_t total_bytes,
                                                std::optional<std::uint64_t> given) {
  constexpr std::uint64_t threshold_bytes_min = 64 << 20;  // etcd refuses writes below 48 MiB
  if (total_bytes == 0) return 0;
  return std::max(threshold_bytes_min, given && *given < total_bytes ? *given : total_bytes / 10);
}

struct DiskRoom {
  std::uint64_t total_bytes = 0;
  std::uint64_t free_bytes = 0;
  std::uint64_t threshold_bytes = 0;  // 0 on a disk that the kubelet does not watch

  /// The free space that must be left.
  constexpr std::uint64_t reserved_bytes() const { return threshold_bytes + margin_bytes(); }
  /// With less, work that has begun must stop, and data that may go are deleted.
  constexpr std::uint64_t short_bytes() const { return threshold_bytes + margin_bytes() / 2; }
  constexpr bool is_short() const { return free_bytes < short_bytes(); }
  /// What may still be written. It is negative if the disk has less than its reserve.
  constexpr std::int64_t spare_bytes() const {
    return static_cast<std::int64_t>(free_bytes) - static_cast<std::int64_t>(reserved_bytes());
  }
  constexpr std::uint64_t margin_bytes() const {
    return std::min<std::uint64_t>(total_bytes / 50, 1 << 30);
  }
};

}  // namespace tripod::kube
