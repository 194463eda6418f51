#pragma once
// Drivers and device names, by the image's modprobe and udev. Calls block; for process 1.

#include <chrono>
#include <set>
#include <string>
#include <vector>

#include "platform/base/result.h"

namespace tripod::boards {

/// The modalias of each device, without repeats, those on USB last. `sysfs` is "/sys" outside
/// tests.
std::vector<std::string> device_aliases(const std::string& sysfs);

/// Loads the drivers of all devices that are present, one after another. udev would load them at
/// once, and chance would decide which network interface becomes eth0. Skips the aliases in `seen`,
/// and adds the others.
void load_device_drivers(std::set<std::string>& seen);

/// For modules that neither a device nor the kernel asks for.
Result<> load_named_modules(std::vector<std::string> names);

/// Drivers that this kernel has for devices that are present, and that are not loaded.
std::vector<std::string> missing_drivers();

/// Makes nodes such as /dev/net/tun and /dev/fuse, whose drivers load when they are opened.
void make_static_nodes();

/// Returns its pid at once.
Result<int> start_udev();

/// Has udev name the devices that were there before it. Waits for that until `timeout`.
void replay_devices(std::chrono::seconds timeout);
/// The same without waiting. False: udev does not listen yet.
bool begin_replaying_devices();

}  // namespace tripod::boards
