#pragma once
// What a board without a screen can say: its lights (/sys/class/leds), switched by the kernel so
// that a blinking one costs nothing.

#include <string>
#include <vector>

namespace tripod::boards {

enum class Light : std::uint8_t {
  steady,  // all is well
  slow,    // one second: on the way
  fast,    // five a second: waits for a person
};

/// The first of `names` that the board has, else its first LED with "status" in the name. `sysfs`
/// is "/sys" outside tests.
void show_light(const std::string& sysfs, Light light, const std::vector<std::string>& names = {});

}  // namespace tripod::boards
