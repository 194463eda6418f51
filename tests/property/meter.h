#pragma once
// Counts the work of this process without a clock. A step is an allocation, a lookup in a JSON
// document, a comparison or search of strings, or 64 bytes that one of these handles. A program
// that links this has its allocator and those functions wrapped (CMakeLists.txt).
//
// The counters are global, so the program must have a single thread.

#include <cstdint>
#include <functional>

namespace tripod::property {

struct Cost {
  std::int64_t steps = 0;
  std::int64_t allocations = 0;
  std::int64_t peak_bytes = 0;  // above the baseline
};

/// Bytes that are allocated now.
std::int64_t live_bytes();

/// Measures from its construction on. Only one may exist at a time.
class Measurement {
 public:
  explicit Measurement(std::int64_t baseline_bytes = live_bytes());
  ~Measurement();
  Measurement(const Measurement&) = delete;
  Measurement& operator=(const Measurement&) = delete;

  /// Calls `alarm` once, from inside the measured code, as soon as a count passes its limit. That
  /// reports an endless loop, too, and shows the cause in a debugger. `alarm` outlives this.
  void limit(const Cost& limits, const std::function<void()>& alarm) const;
  Cost cost() const;

 private:
  std::int64_t steps_;
  std::int64_t allocations_;
  std::int64_t baseline_bytes_;
};

template <typename Work>
Cost cost_of(const Work& work) {
  const Measurement measurement;
  work();
  return measurement.cost();
}

}  // namespace tripod::property
