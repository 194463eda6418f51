#include "platform/boards/system/power_button.h"

#include <fcntl.h>
#include <linux/input.h>

#include <cstring>

namespace tripod::boards {

PowerButton::PowerButton(linux_os::Loop& loop, std::function<void()> pressed)
    : pressed_(std::move(pressed)) {
  for (const std::string& name : os::empty_on_error(names_in("/dev/input"))) {
    if (!name.starts_with("event")) continue;
    auto device = open_file("/dev/input/" + name, O_RDONLY | O_NONBLOCK);
    if (!device) continue;
    watches_.push_back(
        loop.on_readable(device->get(), [this, index = devices_.size()] { read(index); }));
    devices_.push_back(std::move(*device));
  }
}

void PowerButton::read(std::size_t index) {
  auto bytes = read_available(devices_[index].get());
  if (!bytes) return watches_[index].reset();  // a keyboard that was unplugged
  BytesView rest = *bytes;
  while (rest.size() >= sizeof(input_event)) {
    input_event event{};
    std::memcpy(&event, rest.data(), sizeof(event));
    if (event.type == EV_KEY && event.code == KEY_POWER && event.value == 1) pressed_();
    rest.remove_prefix(sizeof(event));
  }
}

}  // namespace tripod::boards
