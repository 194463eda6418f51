#include "firmware/kubelet/guard/write_limits.h"

#include <algorithm>

namespace tripod::kubelet {
namespace {

/// A disk is overloaded when it is busy for half of the time, and writes wait this long on average.
constexpr std::uint64_t write_wait_ms_max = 20;
constexpr Duration limits_last = std::chrono::minutes(10);  // after the last overload
constexpr std::uint64_t growth_share = 32;                  // of a limit, each time

/// Counters begin anew with their group.
std::uint64_t growth(std::uint64_t before, std::uint64_t now) {
  return now - std::min(before, now);
}

std::uint64_t milliseconds(Duration time) {
  const auto count = std::chrono::floor<std::chrono::milliseconds>(time).count();
  return static_cast<std::uint64_t>(std::max<std::int64_t>(count, 1));
}

}  // namespace

bool WriteLimits::observe(MonotonicTime now, const os::DiskFacts& disk,
                          std::uint64_t all_pods_written_bytes) {
  const bool comparable = !disk.device.empty() && disk.device == disk_.device;
  const std::uint64_t passed_ms = milliseconds(now - now_);
  const std::uint64_t writes = growth(disk_.writes, disk.writes);
  const std::uint64_t rate = growth(written_bytes_, all_pods_written_bytes) * 1000 / passed_ms;
  overloaded_ = comparable && 2 * growth(disk_.busy_ms, disk.busy_ms) > passed_ms &&
                growth(disk_.write_wait_ms, disk.write_wait_ms) > writes * write_wait_ms_max;
  if (overloaded_) overloaded_at_ = now;
  now_ = now;
  disk_ = disk;
  written_bytes_ = all_pods_written_bytes;
  const bool limited =
      std::ranges::any_of(writers_, [](const auto& entry) { return entry.second.limit != 0; });
  if (now - overloaded_at_ >= limits_last || overloaded_at_ == MonotonicTime()) return limited;
  return comparable && 2 * rate > bytes_per_second_min;
}

std::vector<WriteLimits::Change> WriteLimits::adjust(const Written& written) {
  std::erase_if(writers_, [&](const auto& entry) { return !written.contains(entry.first); });
  std::vector<Change> changes;
  for (const auto& [group, bytes] : written) {
    const auto [entry, is_new] = writers_.try_emplace(group);
    Writer& writer = entry->second;
    const std::uint64_t rate =
        is_new ? 0
               : growth(writer.written_bytes, bytes) * 1000 / milliseconds(now_ - writer.seen_at);
    const std::uint64_t before = writer.limit;
    if (overloaded_ && rate > bytes_per_second_min) {
      writer.limit =
          std::max(bytes_per_second_min, std::min(before == 0 ? rate : before, rate) / 2);
    } else if (now_ - overloaded_at_ >= limits_last) {
      writer.limit = 0;
    } else if (!overloaded_ && 2 * rate > before) {
      writer.limit += before / growth_share;
    }
    writer.written_bytes = bytes;
    writer.seen_at = now_;
    if (writer.limit != before) changes.push_back({group, writer.limit, before == 0});
  }
  return changes;
}

}  // namespace tripod::kubelet
