#pragma once
// Temperature, clock and power supply of this machine, and what is wrong with them.

#include <functional>
#include <optional>
#include <string>

#include "platform/async/task.h"
#include "platform/os/board.h"

namespace tripod::sensors {

/// What the firmware of a Raspberry Pi reports.
struct Throttling {
  bool undervoltage = false;
  bool undervoltage_since_boot = false;
  bool throttled = false;  // the clock is lowered, for heat or for undervoltage
};

/// Without what the machine has no sensor for.
struct Readings {
  std::optional<double> celsius;  // of the hottest thermal zone
  std::optional<double> cpu_hertz;
  std::optional<double> cpu_hertz_max;
  std::optional<Throttling> throttling;
};

/// The texts are constants. They hold no readings, so they change only when the state does.
struct Diagnosis {
  bool problem = false;
  std::string_view reason;
  std::string_view message;

  friend bool operator==(const Diagnosis&, const Diagnosis&) = default;
};

/// Blocks. `sysfs` is "/sys" outside tests.
Readings read_sensors(os::Storage& storage, const std::string& sysfs);

/// Nothing without a sensor to judge by. Pure.
std::optional<Diagnosis> diagnose(const Readings& readings);

/// Calls `observe` on the loop, now and then twice a minute, until it is cancelled.
Task<void> monitor(os::World world, std::function<void(const Readings&)> observe);

}  // namespace tripod::sensors
