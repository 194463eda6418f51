#include "platform/boards/system/signals_of_life.h"

#include "platform/boards/system/files.h"

namespace tripod::boards {

void show_light(const std::string& sysfs, Light light, const std::vector<std::string>& names) {
  const std::vector<std::string> present = os::empty_on_error(names_in(sysfs + "/class/leds"));
  const auto named = std::ranges::find_first_of(names, present);
  const auto status =
      std::ranges::find_if(present, [](auto& name) { return name.contains("status"); });
  if (named == names.end() && status == present.end()) return;
  const std::string led = sysfs + "/class/leds/" + (named != names.end() ? *named : *status);
  if (light == Light::steady) {
    std::ignore = write_text(led + "/trigger", "none");
    std::ignore = write_text(led + "/brightness", "255");
    return;
  }
  const std::string half_ms = light == Light::slow ? "500" : "100";
  std::ignore = write_text(led + "/trigger", "timer");
  std::ignore = write_text(led + "/delay_on", half_ms);
  std::ignore = write_text(led + "/delay_off", half_ms);
}

}  // namespace tripod::boards
