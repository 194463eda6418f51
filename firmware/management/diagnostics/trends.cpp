#include "firmware/management/diagnostics/trends.h"

#include <cmath>

#include "platform/base/check.h"

namespace tripod::management {
namespace {

std::optional<float> as_percent(std::uint64_t part, std::uint64_t whole) {
  if (whole == 0 || part > whole) return std::nullopt;
  return 100 * static_cast<float>(part) / static_cast<float>(whole);
}

std::optional<float> mean_of(std::optional<float> first, std::optional<float> second) {
  if (first && second) return (*first + *second) / 2;
  return first ? first : second;
}

}  // namespace

void Trends::add(const protocol::Status& status, MonotonicTime now) {
  while (now >= next_due() + interval_) append({});
  if (now >= next_due()) append(measure(status));
}

Trends::Sample Trends::measure(const protocol::Status& status) {
  const Counters now{status.cpu, status.etcd ? status.etcd->syncs : 0,
                     status.etcd ? status.etcd->sync_s : 0};
  const Counters before = std::exchange(counters_, now);
  Sample sample;
  auto& [cpu, memory, disk, celsius, sync_ms] = sample;
  if (before.cpu.total_ticks > 0 && now.cpu.total_ticks > before.cpu.total_ticks)
    cpu = as_percent(now.cpu.busy_ticks - before.cpu.busy_ticks,
                     now.cpu.total_ticks - before.cpu.total_ticks);
  memory = as_percent(status.memory.total_bytes - status.memory.available_bytes,
                      status.memory.total_bytes);
  disk = as_percent(status.disk.total_bytes - status.disk.free_bytes, status.disk.total_bytes);
  if (status.celsius) celsius = static_cast<float>(*status.celsius);
  // These counters begin at zero when the server restarts.
  if (now.syncs > before.syncs && now.sync_s >= before.sync_s)
    sync_ms = static_cast<float>(1000 * (now.sync_s - before.sync_s) /
                                 static_cast<double>(now.syncs - before.syncs));
  return sample;
}

void Trends::append(const Sample& sample) {
  samples_.reserve(samples_max);
  if (samples_.size() == samples_max) samples_.erase(samples_.begin());
  samples_.push_back(sample);
  last_ += interval_;
  if (samples_.size() < samples_max || interval_ == interval_max) return;
  for (std::size_t i = 0; i < samples_max / 2; ++i)
    std::ranges::transform(samples_[2 * i], samples_[2 * i + 1], samples_[i].begin(), mean_of);
  samples_.resize(samples_max / 2);
  interval_ *= 2;
  CHECK(interval_ <= interval_max);
}

protocol::TrendsReport Trends::report(MonotonicTime now) const {
  protocol::TrendsReport shown{.interval_s = interval_.count()};
  if (!samples_.empty())
    shown.age_s = std::chrono::floor<std::chrono::seconds>(now - last_).count();
  const std::array series = {&shown.cpu_percent, &shown.memory_percent, &shown.disk_percent,
                             &shown.celsius, &shown.sync_ms};
  const auto rounded = [](double value) { return std::round(100 * value) / 100; };
  for (const Sample& sample : samples_) {
    for (std::size_t i = 0; i < series.size(); ++i)
      series[i]->push_back(sample[i].transform(rounded));
  }
  return shown;
}

}  // namespace tripod::management
