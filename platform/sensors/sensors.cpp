#include "platform/sensors/sensors.h"

#include <algorithm>
#include <format>

#include "platform/async/sync.h"
#include "platform/base/text.h"
#include "platform/os/listing.h"

namespace tripod::sensors {
namespace {

constexpr double overheated_celsius = 90;
// The bits of `vcgencmd get_throttled`.
constexpr unsigned undervoltage_now = 0x1;
constexpr unsigned slowed_now = 0x6;  // not the soft limit, which a Pi 3 B+ reaches at 60 degrees
constexpr unsigned undervoltage_occurred = 0x10000;

std::optional<std::int64_t> read_number(os::Storage& storage, const std::string& path,
                                        int base = 10) {
  const auto text = storage.read_file(path, 64 * 1024);  // sysfs says that each file is a page
  return text ? to_number<std::int64_t>(trim(*text), base) : std::nullopt;
}

/// The largest number in FOLDER/*/FILE, times `unit`.
std::optional<double> read_largest(os::Storage& storage, const std::string& folder,
                                   std::string_view file, double unit) {
  std::optional<std::int64_t> largest;
  for (const std::string& name : os::empty_on_error(storage.list(folder)))
    largest = std::max(largest, read_number(storage, std::format("{}/{}/{}", folder, name, file)));
  if (!largest) return std::nullopt;
  return static_cast<double>(*largest) * unit;
}

std::optional<Throttling> read_throttling(os::Storage& storage, const std::string& sysfs) {
  // On a card, and under Raspberry Pi OS.
  for (const char* file : {"/module/tripod_rpi/parameters/throttled",
                           "/devices/platform/soc/soc:firmware/get_throttled"}) {
    const auto flags = read_number(storage, sysfs + file, 16);
    if (!flags) continue;
    return Throttling{
        .undervoltage = (*flags & undervoltage_now) != 0,
        .undervoltage_since_boot = (*flags & (undervoltage_now | undervoltage_occurred)) != 0,
        .throttled = (*flags & slowed_now) != 0};
  }
  return std::nullopt;
}

}  // namespace

Readings read_sensors(os::Storage& storage, const std::string& sysfs) {
  const std::string policies = sysfs + "/devices/system/cpu/cpufreq";
  return {.celsius = read_largest(storage, sysfs + "/class/thermal", "temp", 1e-3),
          .cpu_hertz = read_largest(storage, policies, "scaling_cur_freq", 1e3),
          .cpu_hertz_max = read_largest(storage, policies, "cpuinfo_max_freq", 1e3),
          .throttling = read_throttling(storage, sysfs)};
}

std::optional<Diagnosis> diagnose(const Readings& readings) {
  if (!readings.celsius && !readings.throttling) return std::nullopt;
  const Throttling flags = readings.throttling.value_or(Throttling());
  // A dip lasts moments, and the power supply is as weak afterwards.
  if (flags.undervoltage_since_boot)
    return Diagnosis{true, "Undervoltage",
                     "The supply voltage has dropped too low since the board started."};
  if (flags.throttled)
    return Diagnosis{true, "Throttled", "The firmware slows the processor to cool it."};
  if (readings.celsius >= overheated_celsius)
    return Diagnosis{true, "Overheated", "The temperature is 90 degrees Celsius or more."};
  return Diagnosis{false, "HardwareHealthy", "The sensors report no problem."};
}

Task<void> monitor(os::World world, std::function<void(const Readings&)> observe) {
  if (!world.storage.exists("/sys/class")) co_return;
  do {
    observe(co_await async::run_on(
        world.storage_lane, [storage = &world.storage] { return read_sensors(*storage, "/sys"); }));
  } while (co_await async::sleep_for(world.clock, std::chrono::seconds(30)));
}

}  // namespace tripod::sensors
