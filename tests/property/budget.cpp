#include "tests/property/budget.h"

#include <format>
#include <limits>

namespace tripod::property {

Limits limits_for(const json::Value& bounds, Size size) {
  const auto limit = [&](std::string_view name) {
    const auto term = [&](std::string_view key) {
      return json::get_int(bounds, name, key).value();
    };
    return term("base") + term("perValue") * size.values + term("perByte") * size.bytes;
  };
  return {.turn = {.steps = limit("turnSteps"),
                   .allocations = limit("turnAllocations"),
                   .peak_bytes = limit("peakBytes")},
          .stage_steps = limit("stageSteps")};
}

Budget::Budget(Limits limits, Failure on_failure)
    : limits_(limits), on_failure_(std::move(on_failure)) {}

void Budget::begin_phase(std::string name) {
  if (!std::exchange(has_baseline_, true)) excluded_bytes_ = live_bytes();
  phase_ = std::move(name);
}

void Budget::fail(std::string_view message) const {
  on_failure_(std::format("stage {}: {}", phase_, message));
}

void Budget::run_turn(std::string_view component, const std::function<void()>& work) {
  if (phase_.empty()) return work();
  const std::string stage = std::format("{}/{}", phase_, component);
  Usage& usage = usages_[stage];
  Cost allowed = limits_.turn;
  allowed.steps = std::min(allowed.steps, limits_.stage_steps - usage.stage_steps);
  if (memory_exceeded_) allowed.peak_bytes = std::numeric_limits<std::int64_t>::max() / 2;

  const Measurement measurement(excluded_bytes_);
  const std::function<void()> alarm = [&] {
    const Cost cost = measurement.cost();
    usage.exceeded = true;
    std::string what = std::format("{} steps in all turns", limits_.stage_steps);
    if (cost.steps > limits_.turn.steps) what = std::format("{} steps in one turn", allowed.steps);
    if (cost.allocations > allowed.allocations)
      what = std::format("{} allocations in one turn", allowed.allocations);
    if (cost.peak_bytes > allowed.peak_bytes) {
      what = std::format("{} bytes of memory", allowed.peak_bytes);
      memory_exceeded_ = true;
    }
    on_failure_(std::format("stage {}: more than {}", stage, what));
  };
  if (!usage.exceeded) measurement.limit(allowed, alarm);
  work();

  const Cost cost = measurement.cost();
  usage.stage_steps += cost.steps;
  usage.turn = {.steps = std::max(usage.turn.steps, cost.steps),
                .allocations = std::max(usage.turn.allocations, cost.allocations),
                .peak_bytes = std::max(usage.turn.peak_bytes, cost.peak_bytes)};
}

}  // namespace tripod::property
