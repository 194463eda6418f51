#include "firmware/appliance/start_report.h"

#include <format>

#include "firmware/appliance/boot/boot.h"
#include "firmware/appliance/disks/boot_disk.h"
#include "platform/boards/drivers/hardware_report.h"
#include "platform/boards/system/files.h"
#include "platform/sensors/sensors.h"

namespace tripod::appliance {
namespace {

std::string report_path(bool on_trial) {
  return std::format("{}/{}-failed.txt", boot_folder, on_trial ? "update" : "start");
}

std::string describe_sensors(os::Storage& storage) {
  const sensors::Readings readings = sensors::read_sensors(storage, "/sys");
  const auto diagnosis = sensors::diagnose(readings);
  std::string text = std::format("{}\n", diagnosis ? diagnosis->message : "No temperature sensor.");
  if (readings.celsius) text += std::format("temperature {:.0f} C\n", *readings.celsius);
  if (readings.cpu_hertz) text += std::format("CPU clock {:.0f} MHz\n", *readings.cpu_hertz / 1e6);
  return text;
}

}  // namespace

void StartReport::write(LogLevel level, std::string_view component, std::string_view line) {
  console_.write(level, component, line);
  own_lines_.add(std::format("{:<5} {} {}\n", name_of(level), component, line), [](auto) {});
}

void StartReport::add_server_line(std::string_view line) {
  server_lines_.add(std::format("{}\n", line), [](auto) {});
}

void StartReport::save(std::string_view status, bool on_trial) {
  const std::string path = report_path(on_trial);
  const std::string text = std::format(
      "This board did not become ready.\n{}\n## Log of process 1\n{}\n## Log of the server\n{}\n"
      "## Sensors\n{}\n{}",
      status, own_lines_.text(), server_lines_.text(), describe_sensors(storage_),
      boards::describe_hardware());
  const auto put = [&] { return boards::write_text(path, text); };
  const os::Listing names = os::empty_if_missing(boards::names_in(boot_folder));
  const bool mounted = !names || !names->empty();
  const Result<> saved = mounted ? change_boot_partition(put) : change_every_boot_partition(put);
  write(LogLevel::warn, "board", saved ? "wrote " + path : saved.error().message);
}

void StartReport::withdraw(bool on_trial) {
  const std::string path = report_path(on_trial);
  if (!storage_.exists(path)) return;
  std::ignore = change_boot_partition([&] { return storage_.remove_file(path); });
}

}  // namespace tripod::appliance
